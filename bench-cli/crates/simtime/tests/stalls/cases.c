// Programs that fork, trap, take signals or watch the wall clock. The argument chooses one.
#define _GNU_SOURCE
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static void say(const char *text) {
    dprintf(1, "%s\n", text); // in say
}

static void on_signal(int number) {
    dprintf(1, "%s\n", number == SIGTRAP ? "trap" : "alarm");
}

static void wall_clock(void) {
    struct timespec now, raw;
    clock_gettime(CLOCK_REALTIME, &now);
    struct itimerspec timer = {.it_value = {now.tv_sec + 20, 0}};
    int fd = timerfd_create(CLOCK_REALTIME, 0);
    timerfd_settime(fd, TFD_TIMER_ABSTIME, &timer, NULL);
    if (!fork()) {
        clock_nanosleep(CLOCK_REALTIME, 0, &(struct timespec){3, 0}, NULL);
        say("relative");
        return;
    }
    clock_nanosleep(CLOCK_REALTIME, TIMER_ABSTIME, &(struct timespec){now.tv_sec + 10, 0}, NULL);
    syscall(SYS_clock_gettime, CLOCK_REALTIME, &raw);
    dprintf(1, "%ld %ld\n", time(NULL) - now.tv_sec, raw.tv_sec - now.tv_sec);
    if (read(fd, &raw, 8) == 8) say("timer");
}

#ifdef __aarch64__
// The thread stops before `brk`, and would execute it again.
static void skip_breakpoint(int number, siginfo_t *info, void *context) {
    ((ucontext_t *)context)->uc_mcontext.pc += info->si_code == TRAP_BRKPT ? 4 : 0;
    on_signal(number);
}

static void own_breakpoint(void) {
    sigaction(SIGTRAP, &(struct sigaction){.sa_sigaction = skip_breakpoint, .sa_flags = SA_SIGINFO}, NULL);
    __asm__ volatile("brk #0");
}
#else
static void own_breakpoint(void) { __asm__ volatile("int3"); }
#endif

int main(int count, char **arguments) {
    const char *name = arguments[count - 1];
    signal(SIGTRAP, on_signal);
    signal(SIGALRM, on_signal);
    if (!strcmp(name, "wall-clock")) {
        wall_clock();
    } else if (!strcmp(name, "alarm")) {
        ualarm(2000, 0);
        say("done");
    } else if (!strcmp(name, "family")) {
        raise(SIGTRAP);
        own_breakpoint();
        if (!fork()) {
            say("child");
            return 0;
        }
        wait(NULL);
        if (!vfork()) {
            execl(arguments[0], arguments[0], "exec", NULL);
            _exit(1);
        }
        wait(NULL);
        say("parent");
    } else {
        say(name);
    }
}
