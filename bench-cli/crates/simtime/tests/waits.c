// Programs that print a line for each line of input, and a tick every 100 ms. Each waits in another way, by its first
// argument.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/select.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define PERIOD_MS 100

static long now_ms(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000 + time.tv_nsec / 1000000;
}

static void say(const char *text, size_t length) {
    if (write(1, text, length) < 0) exit(3);
}

static void tick(void) { say("tick\n", 5); }

// Returns whether there was any input.
static int echo(void) {
    char text[4096];
    ssize_t length = read(0, text, sizeof text);
    if (length == 0) exit(0);
    if (length < 0) return 0;
    say(text, length);
    return 1;
}

static void with_select(void) {
    for (long due = now_ms() + PERIOD_MS;;) {
        long left = due - now_ms();
        struct timeval timeout = {0, left > 0 ? left * 1000 : 0};
        fd_set files;
        FD_ZERO(&files);
        FD_SET(0, &files);
        if (select(1, &files, 0, 0, &timeout) > 0 && FD_ISSET(0, &files)) echo();
        if (now_ms() >= due) tick(), due += PERIOD_MS;
    }
}

static void with_poll(void) {
    for (long due = now_ms() + PERIOD_MS;;) {
        struct pollfd file = {0, POLLIN, 0};
        long left = due - now_ms();
        if (poll(&file, 1, left > 0 ? left : 0) > 0) echo();
        if (now_ms() >= due) tick(), due += PERIOD_MS;
    }
}

static void with_timerfd(void) {
    int events = epoll_create1(0), timer = timerfd_create(CLOCK_MONOTONIC, 0);
    struct itimerspec period = {{0, PERIOD_MS * 1000000}, {0, PERIOD_MS * 1000000}};
    timerfd_settime(timer, 0, &period, 0);
    struct epoll_event input = {EPOLLIN, {.fd = 0}}, expired = {EPOLLIN, {.fd = timer}}, event;
    epoll_ctl(events, EPOLL_CTL_ADD, 0, &input);
    epoll_ctl(events, EPOLL_CTL_ADD, timer, &expired);
    while (epoll_wait(events, &event, 1, -1) == 1) {
        uint64_t count;
        if (event.data.fd == 0) echo();
        else if (read(timer, &count, sizeof count) == sizeof count) tick();
    }
}

static volatile int alarmed;
static void on_alarm(int signal) { alarmed = signal; }

static void with_alarm(void) {
    struct sigaction action = {.sa_handler = on_alarm};
    sigaction(SIGALRM, &action, 0);
    struct itimerval period = {{0, PERIOD_MS * 1000}, {0, PERIOD_MS * 1000}};
    setitimer(ITIMER_REAL, &period, 0);
    for (;;) {
        echo();
        if (alarmed) alarmed = 0, tick();
    }
}

// Looks for input without sleeping, and at the clock all the time.
static void with_clock(void) {
    fcntl(0, F_SETFL, O_NONBLOCK);
    for (long due = now_ms() + PERIOD_MS;;) {
        echo();
        if (now_ms() >= due) tick(), due += PERIOD_MS;
    }
}

// Looks for input all the time.
static void with_input(void) {
    for (fcntl(0, F_SETFL, O_NONBLOCK);;) echo();
}

static void with_sleep(void) {
    fcntl(0, F_SETFL, O_NONBLOCK);
    for (long due = now_ms() + PERIOD_MS;;) {
        echo();
        usleep(1000);
        if (now_ms() >= due) tick(), due += PERIOD_MS;
    }
}

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;

static void *read_input(void *unused) {
    for (;;) {
        struct pollfd file = {0, POLLIN, 0};
        poll(&file, 1, -1);
        pthread_mutex_lock(&mutex);
        echo();
        pthread_cond_signal(&condition);
        pthread_mutex_unlock(&mutex);
    }
    return unused;
}

static void with_condition(void) {
    pthread_t reader;
    pthread_create(&reader, 0, read_input, 0);
    pthread_mutex_lock(&mutex);
    struct timespec due;
    clock_gettime(CLOCK_REALTIME, &due);
    for (;;) {
        due.tv_nsec += PERIOD_MS * 1000000;
        if (due.tv_nsec >= 1000000000) due.tv_sec++, due.tv_nsec -= 1000000000;
        while (pthread_cond_timedwait(&condition, &mutex, &due) != ETIMEDOUT);
        tick();
    }
}

// Waits for 5 ms at each line, busily.
static void with_busy_wait(void) {
    for (;;) {
        echo();
        for (long due = now_ms() + 5; now_ms() < due;);
        tick();
    }
}

static volatile int flag;
static void *set_flag(void *unused) {
    for (;;) usleep(PERIOD_MS * 1000), flag = 1;
    return unused;
}

// A thread waits busily for another, without any system call.
static void with_flag(void) {
    pthread_t setter;
    pthread_create(&setter, 0, set_flag, 0);
    for (;;) {
        while (!flag);
        flag = 0;
        tick();
    }
}

// Prints more than a pipe holds.
static void with_long_lines(void) {
    static char text[300000];
    memset(text, 'x', sizeof text);
    text[sizeof text - 1] = '\n';
    while (echo()) say(text, sizeof text);
}

// Waits for children: one that ends, and one that is killed.
static void with_children(void) {
    while (echo()) {
        pid_t sleeper = fork();
        if (sleeper == 0) pause();
        if (fork() == 0) usleep(PERIOD_MS * 1000), _exit(0);
        wait(0);
        kill(sleeper, SIGKILL);
        waitpid(sleeper, 0, 0);
        tick();
    }
}

static void *count_up(void *unused) {
    char line[32];
    for (int i = 0; i < 3; i++) {
        say(line, snprintf(line, sizeof line, "%s%d\n", (char *)unused, i));
        sched_yield();
    }
    return 0;
}

// Threads that give way to each other, and are joined.
static void with_threads(void) {
    while (echo()) {
        pthread_t threads[4];
        static char *names[] = {"a", "b", "c", "d"};
        for (int i = 0; i < 4; i++) pthread_create(&threads[i], 0, count_up, names[i]);
        for (int i = 0; i < 4; i++) pthread_join(threads[i], 0);
        tick();
    }
}

static void *pass_byte(void *pipes) {
    char byte = 0;
    while (write(((int *)pipes)[0], &byte, 1) == 1 && read(((int *)pipes)[1], &byte, 1) == 1);
    return pipes;
}

// Two threads keep each other busy, while a third one sleeps often and briefly.
static void with_ping_pong(void) {
    int a[2], b[2];
    pthread_t thread;
    if (pipe(a) || pipe(b)) return;
    int first[] = {a[1], b[0]}, second[] = {b[1], a[0]};
    pthread_create(&thread, 0, pass_byte, first);
    pthread_create(&thread, 0, pass_byte, second);
    for (long due = now_ms() + 5; now_ms() < due;) usleep(1);
    tick();
}

// Ticks for each notification of input, but never reads, like a Go program whose reading loop hangs.
static void with_unread_input(void) {
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};
    int epoll = epoll_create1(0);
    epoll_ctl(epoll, EPOLL_CTL_ADD, 0, &event);
    while (epoll_wait(epoll, &event, 1, -1) == 1) tick();
}

static void with_message_queue(void) { syscall(SYS_msgget, -1, 0); }

// Connects to a listener of its own.
static void with_tcp(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0);
    bind(listener, (struct sockaddr *)&address, length);
    listen(listener, 1);
    getsockname(listener, (struct sockaddr *)&address, &length);
    connect(socket(AF_INET, SOCK_STREAM, 0), (struct sockaddr *)&address, length);
}

static void with_io_uring(void) { syscall(SYS_io_uring_setup, 0, NULL); }

// Doubles its work until that takes a microsecond, as .NET does when it starts. Then prints its process ID.
static void with_calibration(void) {
    struct timespec start, end;
    long work = 16;
    do {
        clock_gettime(CLOCK_MONOTONIC, &start);
        for (volatile long i = work *= 2; i > 0;) i--;
        clock_gettime(CLOCK_MONOTONIC, &end);
    } while (end.tv_nsec - start.tv_nsec <= 1000);
    dprintf(1, "%d\n", getpid());
}

int main(int count, char **arguments) {
    static const struct { const char *name; void (*run)(void); } ways[] = {
        {"select", with_select}, {"poll", with_poll}, {"timerfd", with_timerfd}, {"alarm", with_alarm},
        {"clock", with_clock}, {"input", with_input}, {"sleep", with_sleep}, {"condition", with_condition}, {"busy-wait", with_busy_wait},
        {"message-queue", with_message_queue}, {"tcp", with_tcp}, {"io-uring", with_io_uring}, {"calibration", with_calibration},
        {"ping-pong", with_ping_pong}, {"flag", with_flag}, {"long-lines", with_long_lines}, {"children", with_children}, {"threads", with_threads},
        {"unread-input", with_unread_input},
    };
    for (size_t i = 0; count > 1 && i < sizeof ways / sizeof *ways; i++)
        if (!strcmp(arguments[1], ways[i].name)) ways[i].run();
    return 2;
}
