// What the programs in this folder share. Each is a list of cases: `PROGRAM` lists them, `PROGRAM CASE` runs
// one. A case prints lines of the form `file:line: expression => result`, and expects nothing by itself.
//
// A case must print the same on a heavily loaded machine. So it prints relations instead of times and process
// IDs, and no result depends on whether a thread has already blocked when another one acts.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

// Times are in nanoseconds.
#define MS 1000000L
#define SECOND 1000000000L
// A time-out that expires.
#define SHORT (10 * MS)
// A time-out that does not expire. Show what remains of it with `rounded`.
#define LONG (50 * SECOND)

#define BAD_ADDRESS ((void *)8)
#define BAD_FD 999
#define BAD_CLOCK 999
// Above PID_MAX_LIMIT.
#define BAD_PID 0x7ffffff
// The kernel's sigset_t is smaller than glibc's.
#define SIGSET_SIZE 8L

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define TIMESPEC(seconds, nanoseconds) (&(struct timespec){seconds, nanoseconds})
#define TIMEVAL(seconds, microseconds) (&(struct timeval){seconds, microseconds})
#define TS(time) ((struct timespec[]){to_timespec(time)})
#define TV(time) ((struct timeval[]){to_timeval(time)})
#define SET(number) ((sigset_t[]){set_of(number)})

// Makes the system call itself, where glibc would check its arguments, convert them or use another call.
#define SYS(name, ...) syscall(SYS_##name, ##__VA_ARGS__)

// Printing

// Prints a value, or errno if the value is -1.
#define SHOW(...) show(__FILE__, __LINE__, #__VA_ARGS__, (long)(__VA_ARGS__))
// Prints whether a relation holds.
#define CHECK(...) print(__FILE__, __LINE__, #__VA_ARGS__, (__VA_ARGS__) ? "true" : "false")
// Evaluates a call that only prepares a case. Ends the program if the call returns -1.
#define MUST(...) must(__FILE__, __LINE__, #__VA_ARGS__, (long)(__VA_ARGS__))

// Prints the result of a call, and whether it blocked for at least SHORT and for much less than LONG.
#define SHOW_WAIT(...) \
    do { \
        long began_ = now(CLOCK_MONOTONIC); \
        show(__FILE__, __LINE__, #__VA_ARGS__, (long)(__VA_ARGS__)); \
        long waited_ = now(CLOCK_MONOTONIC) - began_; \
        print(__FILE__, __LINE__, "waited", waited_ < SHORT ? "less" : waited_ < LONG / 2 ? "SHORT" : "LONG"); \
    } while (0)

// Prints the result of a call during which SIGALRM arrives again and again. Its handler has these sa_flags.
#define SHOW_INTERRUPTED(flags, ...) \
    do { \
        catch_signal(SIGALRM, flags); \
        repeat_alarm(2 * MS); \
        show(__FILE__, __LINE__, #flags ": " #__VA_ARGS__, (long)(__VA_ARGS__)); \
        repeat_alarm(0); \
    } while (0)

// Tells apart the lines that a loop or a shared function prints.
static const char *subject = "";

static inline void print(const char *file, int line, const char *expression, const char *result) {
    dprintf(STDOUT_FILENO, "%s:%d: %s%s%s => %s\n", file, line, subject, *subject ? ": " : "", expression, result);
}

static inline void show(const char *file, int line, const char *expression, long value) {
    char text[128];
    if (value == -1) snprintf(text, sizeof text, "%s", strerror(errno));
    else snprintf(text, sizeof text, "%ld", value);
    print(file, line, expression, text);
}

static inline long must(const char *file, int line, const char *expression, long value) {
    if (value != -1) return value;
    show(file, line, expression, value);
    _exit(EXIT_FAILURE);
}

// Converts the result of a function that returns an error number, as those of pthreads do.
static inline int as_errno(int error) {
    errno = error;
    return error ? -1 : 0;
}

// Time

static inline struct timespec to_timespec(long time) { return (struct timespec){time / SECOND, time % SECOND}; }
static inline struct timeval to_timeval(long time) { return (struct timeval){time / SECOND, time % SECOND / 1000}; }
static inline long from_timespec(struct timespec time) { return time.tv_sec * SECOND + time.tv_nsec; }
static inline long from_timeval(struct timeval time) { return time.tv_sec * SECOND + time.tv_usec * 1000; }

// Rounds up to a multiple of 10 seconds. Timer slack can make a remaining time exceed the request a little.
static inline long rounded(long time) { return (time + 9 * SECOND) / (10 * SECOND) * 10; }

static inline long now(clockid_t clock) {
    struct timespec time;
    MUST(clock_gettime(clock, &time));
    return from_timespec(time);
}

static inline void sleep_for(long time) {
    struct timespec deadline = to_timespec(now(CLOCK_MONOTONIC) + time);
    while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &deadline, NULL) == EINTR) {}
}

// Sleeps until a condition holds.
#define AWAIT(...) \
    while (!(__VA_ARGS__)) sleep_for(MS)

// Signals

// How often each signal was caught, and the details of the last one.
static _Atomic int caught[NSIG];
static siginfo_t caught_info;
static pid_t caught_by;

static inline void record_signal(int number, siginfo_t *info, void *context) {
    (void)context;
    caught_info = *info;
    caught_by = SYS(gettid);
    caught[number]++;
}

static inline void catch_signal(int number, int flags) {
    struct sigaction action = {.sa_sigaction = record_signal, .sa_flags = SA_SIGINFO | flags};
    MUST(sigaction(number, &action, NULL));
}

// Returns the set of one signal, or the empty set for 0.
static inline sigset_t set_of(int number) {
    sigset_t set;
    sigemptyset(&set);
    if (number) sigaddset(&set, number);
    return set;
}

static inline void block(int number) { pthread_sigmask(SIG_BLOCK, SET(number), NULL); }
static inline void unblock(int number) { pthread_sigmask(SIG_UNBLOCK, SET(number), NULL); }

static inline bool is_blocked(int number) {
    sigset_t set;
    pthread_sigmask(SIG_BLOCK, NULL, &set);
    return sigismember(&set, number);
}

static inline bool is_pending(int number) {
    sigset_t set;
    sigpending(&set);
    return sigismember(&set, number);
}

static inline void repeat_alarm(long interval) {
    MUST(setitimer(ITIMER_REAL, &(struct itimerval){to_timeval(interval), to_timeval(interval)}, NULL));
}

// Threads and processes

static inline pthread_t start_thread(void *(*function)(void *), void *argument) {
    pthread_t thread;
    MUST(as_errno(pthread_create(&thread, NULL, function, argument)));
    return thread;
}

static inline long join(pthread_t thread) {
    void *result;
    MUST(as_errno(pthread_join(thread, &result)));
    return (long)result;
}

struct action {
    void (*function)(int);
    int argument;
};

static inline void *act_later(void *pointer) {
    struct action action = *(struct action *)pointer;
    free(pointer);
    sleep_for(SHORT);
    action.function(action.argument);
    return NULL;
}

// Calls a function after SHORT, in a thread that blocks all signals. The caller has usually blocked by then.
static inline pthread_t later(void (*function)(int), int argument) {
    struct action *action = malloc(sizeof *action);
    *action = (struct action){function, argument};
    sigset_t all, old;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    pthread_t thread = start_thread(act_later, action);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    return thread;
}

// Runs statements in a child process, and returns its process ID.
#define CHILD(...) \
    ({ \
        pid_t child_ = MUST(fork()); \
        if (child_ == 0) { \
            __VA_ARGS__; \
            _exit(0); \
        } \
        child_; \
    })

// Waits for a child. Returns its exit status, or 128 plus the signal that killed it.
static inline int reap(pid_t child) {
    int status;
    MUST(TEMP_FAILURE_RETRY(waitpid(child, &status, 0)));
    return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

static inline void *shared_memory(void) {
    return (void *)MUST(mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0));
}

// Files

struct pipe {
    int reader, writer;
};

static inline struct pipe new_pipe(void) {
    int fds[2];
    MUST(pipe(fds));
    return (struct pipe){fds[0], fds[1]};
}

// Creates an unlinked file in the working directory.
static inline int new_file(void) {
    char name[] = "file-XXXXXX";
    int fd = MUST(mkstemp(name));
    MUST(unlink(name));
    return fd;
}

static inline void put_byte(int fd) { MUST(write(fd, "x", 1)); }
static inline void take_byte(int fd) { MUST(TEMP_FAILURE_RETRY(read(fd, &(char){0}, 1))); }
static inline void close_fd(int fd) { MUST(close(fd)); }
static inline void signal_process(int number) { MUST(kill(getpid(), number)); }

// Cases

struct test_case {
    const char *name;
    void (*function)(void);
};

#define CASE(name) {#name, test_##name}

static inline int run_case(const char *name, const struct test_case *cases, size_t count) {
    // Ignored signals and the signal mask are inherited from whatever started the tests.
    for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
    sigprocmask(SIG_SETMASK, SET(0), NULL);
    for (size_t i = 0; i < count; i++) {
        if (!name) puts(cases[i].name);
        else if (strcmp(name, cases[i].name) == 0) return cases[i].function(), EXIT_SUCCESS;
    }
    return name ? EXIT_FAILURE : EXIT_SUCCESS;
}
