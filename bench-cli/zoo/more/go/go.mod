module more

go 1.19
