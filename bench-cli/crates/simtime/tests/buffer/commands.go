// Executes one command from each line of its input: a name, a number and padding.
package main

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"runtime"
	"syscall"
	"time"
	"unsafe"
)

var start = time.Now()

func cpuTime() int64 {
	var now syscall.Timespec
	syscall.Syscall(syscall.SYS_CLOCK_GETTIME, 2, uintptr(unsafe.Pointer(&now)), 0)
	return now.Nano()
}

func say(what ...any) {
	fmt.Println(time.Since(start), what)
}

func execute(name string, number int, length int) {
	switch name {
	case "echo":
		fmt.Fprintln(os.Stderr, "got", number)
		go say(name, number, length)
	case "println":
		fmt.Fprintln(os.Stderr, "before")
		println("runtime", number)
		fmt.Fprintln(os.Stderr, "after")
	case "write":
		os.Stdout.Write(bytes.Repeat([]byte("x"), number*1000))
		say(name)
	case "timer":
		time.AfterFunc(time.Duration(number)*100*time.Microsecond, func() { say(name, number) })
	case "sleep":
		time.Sleep(time.Duration(number) * 30 * time.Microsecond)
		say(name, number)
	case "cpu":
		say(name, cpuTime())
	case "spin":
		for begun := time.Now(); time.Since(begun) < time.Duration(number)*10*time.Microsecond; {
		}
		say(name)
	case "pipe":
		reader, writer, _ := os.Pipe()
		go func() { text, _ := io.ReadAll(reader); say(name, string(text)); reader.Close() }()
		time.AfterFunc(time.Duration(number)*100*time.Microsecond, func() { writer.WriteString("through"); writer.Close() })
	case "collect":
		runtime.GC()
		say(name)
	case "child":
		child := exec.Command("/bin/echo", "child")
		child.Stdout = os.Stdout
		say("parent")
		say(child.Run())
	case "signal":
		signals := make(chan os.Signal, 1)
		signal.Notify(signals, syscall.SIGUSR1)
		syscall.Kill(os.Getpid(), syscall.SIGUSR1)
		say(<-signals)
	case "flags":
		flags, _, _ := syscall.Syscall(syscall.SYS_FCNTL, 0, syscall.F_GETFL, 0)
		say("non-blocking", flags&syscall.O_NONBLOCK != 0)
	case "redirect":
		syscall.Dup3(1, 2, 0)
	case "exit":
		say(name)
		os.Exit(3)
	}
}

func main() {
	go func() {
		for range time.NewTicker(7 * time.Millisecond).C {
			say("tick")
		}
	}()
	for input := bufio.NewReader(os.Stdin); ; {
		line, err := input.ReadString('\n')
		if err != nil {
			return
		}
		var name string
		var number int
		fmt.Sscan(line, &name, &number)
		execute(name, number, len(line))
	}
}
