// Alarms, interval timers, POSIX timers and timerfds.
#include "cases.h"

#include <sys/epoll.h>
#include <sys/timerfd.h>
#include <sys/uio.h>

#define ITIMERVAL(value, interval) (&(struct itimerval){to_timeval(interval), to_timeval(value)})
#define ITIMERSPEC(value, interval) (&(struct itimerspec){to_timespec(interval), to_timespec(value)})

static long itimer_remaining(void) {
    struct itimerval value;
    MUST(getitimer(ITIMER_REAL, &value));
    return from_timeval(value.it_value);
}

static void test_alarm(void) {
    SHOW(alarm(0));
    SHOW(alarm(50));
    SHOW(rounded(itimer_remaining()));
    SHOW(rounded(alarm(100) * SECOND));
    SHOW(rounded(alarm(0) * SECOND));
    SHOW(alarm(0));
    SHOW(alarm(INT_MAX));
    CHECK(alarm(0) > INT_MAX - 50);

    // alarm and setitimer share one timer.
    struct itimerval old;
    MUST(setitimer(ITIMER_REAL, ITIMERVAL(LONG, LONG), NULL));
    SHOW(rounded(alarm(100) * SECOND));
    MUST(setitimer(ITIMER_REAL, ITIMERVAL(0, 0), &old));
    SHOW(from_timeval(old.it_interval));

    block(SIGALRM);
    siginfo_t info;
    long began = now(CLOCK_MONOTONIC);
    alarm(1);
    SHOW(sigwaitinfo(SET(SIGALRM), &info));
    CHECK(now(CLOCK_MONOTONIC) - began >= SECOND);
    SHOW(info.si_code);
    SHOW(info.si_pid);
    SHOW(alarm(0));
}

static void test_setitimer(void) {
    struct itimerval old = {{7, 7}, {7, 7}};
    SHOW(setitimer(ITIMER_REAL, ITIMERVAL(LONG, 1234567000), &old));
    CHECK(from_timeval(old.it_value) == 0 && from_timeval(old.it_interval) == 0);
    sleep_for(SHORT);
    SHOW(setitimer(ITIMER_REAL, ITIMERVAL(0, SECOND), &old));
    SHOW(rounded(from_timeval(old.it_value)));
    CHECK(from_timeval(old.it_value) <= LONG - SHORT);
    SHOW(from_timeval(old.it_interval));
    SHOW(getitimer(ITIMER_REAL, &old));
    SHOW(from_timeval(old.it_value));
    SHOW(from_timeval(old.it_interval));

    SHOW(SYS(setitimer, 99, ITIMERVAL(LONG, 0), NULL));
    SHOW(SYS(setitimer, ITIMER_REAL, &(struct itimerval){.it_value = {0, 1000000}}, NULL));
    SHOW(SYS(setitimer, ITIMER_REAL, &(struct itimerval){.it_value = {-1, 0}}, NULL));
    SHOW(SYS(setitimer, ITIMER_REAL, &(struct itimerval){.it_interval = {0, -1}}, NULL));
    SHOW(SYS(setitimer, ITIMER_REAL, BAD_ADDRESS, NULL));
    SHOW(SYS(setitimer, ITIMER_REAL, ITIMERVAL(LONG, 0), BAD_ADDRESS));
    SHOW(rounded(itimer_remaining()));
    SHOW(SYS(setitimer, ITIMER_REAL, &(struct itimerval){.it_value = {LONG_MAX, 0}}, NULL));
    CHECK(itimer_remaining() / SECOND > INT_MAX);
}

static void test_getitimer(void) {
    struct itimerval value = {{7, 7}, {7, 7}};
    SHOW(getitimer(ITIMER_VIRTUAL, &value));
    SHOW(from_timeval(value.it_value));
    SHOW(SYS(getitimer, 99, &value));
    SHOW(SYS(getitimer, ITIMER_REAL, BAD_ADDRESS));
}

static void test_itimer_expires(void) {
    SHOW(reap(CHILD(setitimer(ITIMER_REAL, ITIMERVAL(SHORT, 0), NULL), sleep_for(LONG))));
    catch_signal(SIGALRM, 0);
    block(SIGALRM);
    SHOW_WAIT(setitimer(ITIMER_REAL, ITIMERVAL(SHORT, 0), NULL), sigsuspend(SET(0)));
    SHOW(caught[SIGALRM]);
    SHOW(caught_info.si_code);
    SHOW(itimer_remaining());

    long began = now(CLOCK_MONOTONIC);
    repeat_alarm(SHORT);
    for (int i = 0; i < 3; i++) SHOW(sigwaitinfo(SET(SIGALRM), NULL));
    CHECK(now(CLOCK_MONOTONIC) - began >= 3 * SHORT);

    // Expirations while SIGALRM is blocked merge into one signal.
    repeat_alarm(MS);
    sleep_for(SHORT);
    AWAIT(is_pending(SIGALRM));
    repeat_alarm(0);
    unblock(SIGALRM);
    SHOW(caught[SIGALRM]);
}

static timer_t new_timer(clockid_t clock, int notify, int number) {
    timer_t timer;
    struct sigevent event = {.sigev_notify = notify, .sigev_signo = number, .sigev_value.sival_int = 42};
    MUST(timer_create(clock, &event, &timer));
    return timer;
}

static long timer_remaining(timer_t timer) {
    struct itimerspec value;
    MUST(timer_gettime(timer, &value));
    return from_timespec(value.it_value);
}

static void test_timer_create(void) {
    int first, second, id;
    SHOW(SYS(timer_create, CLOCK_REALTIME, NULL, &first));
    SHOW(SYS(timer_create, CLOCK_MONOTONIC, NULL, &second));
    CHECK(first >= 0 && second >= 0 && first != second);
    SHOW(SYS(timer_create, CLOCK_BOOTTIME, NULL, &id));
    SHOW(SYS(timer_create, CLOCK_TAI, NULL, &id));
    SHOW(SYS(timer_create, CLOCK_MONOTONIC_RAW, NULL, &id));
    SHOW(SYS(timer_create, CLOCK_MONOTONIC_COARSE, NULL, &id));
    SHOW(SYS(timer_create, BAD_CLOCK, NULL, &id));
    SHOW(SYS(timer_create, CLOCK_MONOTONIC, BAD_ADDRESS, &id));
    SHOW(SYS(timer_create, CLOCK_MONOTONIC, NULL, BAD_ADDRESS));
    SHOW(SYS(timer_create, CLOCK_MONOTONIC, &(struct sigevent){.sigev_notify = 99, .sigev_signo = SIGALRM}, &id));
    SHOW(SYS(timer_create, CLOCK_MONOTONIC, &(struct sigevent){.sigev_signo = 0}, &id));
    SHOW(SYS(timer_create, CLOCK_MONOTONIC, &(struct sigevent){.sigev_signo = 65}, &id));
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGALRM, ._sigev_un._tid = BAD_PID};
    SHOW(SYS(timer_create, CLOCK_MONOTONIC, &event, &id));

    // Without a sigevent, the signal is SIGALRM and its value is the timer ID.
    siginfo_t info;
    block(SIGALRM);
    SHOW_WAIT(SYS(timer_settime, second, 0, ITIMERSPEC(SHORT, 0), NULL), sigwaitinfo(SET(SIGALRM), &info));
    CHECK(info.si_code == SI_TIMER);
    CHECK(info.si_value.sival_int == second && info.si_timerid == second);
}

static void test_timer_settime(void) {
    int id;
    MUST(SYS(timer_create, CLOCK_MONOTONIC, NULL, &id));
    struct itimerspec old = {{7, 7}, {7, 7}};
    SHOW(SYS(timer_settime, id, 0, ITIMERSPEC(LONG, 1234567891), &old));
    CHECK(from_timespec(old.it_value) == 0 && from_timespec(old.it_interval) == 0);
    sleep_for(SHORT);
    SHOW(SYS(timer_settime, id, TIMER_ABSTIME, ITIMERSPEC(now(CLOCK_MONOTONIC) + 2 * LONG, 0), &old));
    SHOW(rounded(from_timespec(old.it_value)));
    CHECK(from_timespec(old.it_value) <= LONG - SHORT);
    SHOW(from_timespec(old.it_interval));
    SHOW(SYS(timer_settime, id, 0, ITIMERSPEC(0, 0), &old));
    SHOW(rounded(from_timespec(old.it_value)));

    SHOW(SYS(timer_settime, id + 1, 0, ITIMERSPEC(LONG, 0), NULL));
    SHOW(SYS(timer_settime, id, 0, &(struct itimerspec){.it_value = {0, SECOND}}, NULL));
    SHOW(SYS(timer_settime, id, 0, &(struct itimerspec){.it_value = {-1, 0}}, NULL));
    SHOW(SYS(timer_settime, id, 0, &(struct itimerspec){{0, -1}, {50, 0}}, NULL));
    SHOW(SYS(timer_settime, id, 0, NULL, NULL));
    SHOW(SYS(timer_settime, id, 0, BAD_ADDRESS, NULL));
    SHOW(SYS(timer_settime, id, 0, ITIMERSPEC(LONG, 0), BAD_ADDRESS));
    SHOW(SYS(timer_settime, id, 0, &(struct itimerspec){.it_value = {LONG_MAX, 0}}, &old));
    SHOW(rounded(from_timespec(old.it_value)));
    SHOW(SYS(timer_gettime, id, &old));
    CHECK(old.it_value.tv_sec > INT_MAX);
}

static void test_timer_gettime(void) {
    int id;
    MUST(SYS(timer_create, CLOCK_REALTIME, NULL, &id));
    struct itimerspec value = {{7, 7}, {7, 7}};
    SHOW(SYS(timer_gettime, id, &value));
    CHECK(from_timespec(value.it_value) == 0 && from_timespec(value.it_interval) == 0);
    MUST(SYS(timer_settime, id, TIMER_ABSTIME, ITIMERSPEC(now(CLOCK_REALTIME) + LONG, SECOND), NULL));
    SHOW(SYS(timer_gettime, id, &value));
    SHOW(rounded(from_timespec(value.it_value)));
    SHOW(from_timespec(value.it_interval));
    SHOW(SYS(timer_gettime, id + 1, &value));
    SHOW(SYS(timer_gettime, id, BAD_ADDRESS));
}

static void test_timer_getoverrun(void) {
    siginfo_t info;
    block(SIGRTMIN);
    timer_t timer = new_timer(CLOCK_MONOTONIC, SIGEV_SIGNAL, SIGRTMIN);
    SHOW(timer_getoverrun(timer));
    // Four expirations are already past, and the fifth is far away.
    long first = now(CLOCK_REALTIME) - 3 * LONG;
    timer_t past = new_timer(CLOCK_REALTIME, SIGEV_SIGNAL, SIGRTMIN);
    MUST(timer_settime(past, TIMER_ABSTIME, ITIMERSPEC(first, LONG), NULL));
    CHECK(sigwaitinfo(SET(SIGRTMIN), &info) == SIGRTMIN);
    SHOW(info.si_overrun);
    SHOW(timer_getoverrun(past));
    SHOW(rounded(timer_remaining(past)));
    CHECK(!is_pending(SIGRTMIN));

    long began = now(CLOCK_MONOTONIC);
    MUST(timer_settime(timer, 0, ITIMERSPEC(MS, MS), NULL));
    sleep_for(10 * MS);
    MUST(sigwaitinfo(SET(SIGRTMIN), &info));
    CHECK(info.si_overrun >= 9 && info.si_overrun < (now(CLOCK_MONOTONIC) - began) / MS);
    CHECK(timer_getoverrun(timer) == info.si_overrun);
    SHOW(SYS(timer_getoverrun, 999));
}

static void test_timer_delete(void) {
    int id;
    MUST(SYS(timer_create, CLOCK_MONOTONIC, NULL, &id));
    MUST(SYS(timer_settime, id, 0, ITIMERSPEC(LONG, 0), NULL));
    SHOW(SYS(timer_delete, id));
    SHOW(SYS(timer_delete, id));
    SHOW(SYS(timer_delete, -1));
    SHOW(SYS(timer_gettime, id, ITIMERSPEC(0, 0)));

    catch_signal(SIGUSR1, 0);
    timer_t timer = new_timer(CLOCK_MONOTONIC, SIGEV_SIGNAL, SIGUSR1);
    MUST(timer_settime(timer, 0, ITIMERSPEC(MS, MS), NULL));
    AWAIT(caught[SIGUSR1] >= 2);
    SHOW(timer_delete(timer));
    int count = caught[SIGUSR1];
    sleep_for(SHORT);
    CHECK(caught[SIGUSR1] == count);
}

static void test_sigev_signal(void) {
    catch_signal(SIGUSR1, 0);
    block(SIGUSR1);
    timer_t timer = new_timer(CLOCK_REALTIME, SIGEV_SIGNAL, SIGUSR1);
    SHOW_WAIT(timer_settime(timer, 0, ITIMERSPEC(SHORT, 0), NULL), sigsuspend(SET(0)));
    CHECK(caught_info.si_code == SI_TIMER);
    SHOW(caught_info.si_value.sival_int);
    SHOW(caught_info.si_overrun);
    SHOW(timer_remaining(timer));
    SHOW_WAIT(timer_settime(timer, TIMER_ABSTIME, ITIMERSPEC(now(CLOCK_REALTIME) + SHORT, 0), NULL),
              sigsuspend(SET(0)));
    SHOW(timer_settime(timer, TIMER_ABSTIME, ITIMERSPEC(1, 0), NULL), sigsuspend(SET(0)));
    SHOW(caught[SIGUSR1]);
}

static void test_sigev_none(void) {
    timer_t timer = new_timer(CLOCK_MONOTONIC, SIGEV_NONE, SIGUSR1);
    MUST(timer_settime(timer, 0, ITIMERSPEC(LONG, 0), NULL));
    SHOW(rounded(timer_remaining(timer)));
    MUST(timer_settime(timer, 0, ITIMERSPEC(MS, 0), NULL));
    sleep_for(SHORT);
    SHOW(timer_remaining(timer));
    MUST(timer_settime(timer, 0, ITIMERSPEC(MS, LONG), NULL));
    sleep_for(SHORT);
    SHOW(rounded(timer_remaining(timer)));
}

static void notify(union sigval value) { put_byte(value.sival_int); }

static void test_sigev_thread(void) {
    struct pipe calls = new_pipe();
    struct sigevent event = {.sigev_notify = SIGEV_THREAD, .sigev_value.sival_int = calls.writer};
    event.sigev_notify_function = notify;
    timer_t timer;
    SHOW(timer_create(CLOCK_MONOTONIC, &event, &timer));
    long began = now(CLOCK_MONOTONIC);
    SHOW(timer_settime(timer, 0, ITIMERSPEC(SHORT, SHORT), NULL));
    for (int i = 0; i < 3; i++) take_byte(calls.reader);
    CHECK(now(CLOCK_MONOTONIC) - began >= 3 * SHORT);
    SHOW(timer_delete(timer));
}

static void *await_own_timer(void *unused) {
    timer_t timer;
    struct sigevent event = {.sigev_notify = SIGEV_THREAD_ID, .sigev_signo = SIGUSR1, ._sigev_un._tid = gettid()};
    SHOW(timer_create(CLOCK_MONOTONIC, &event, &timer));
    MUST(timer_settime(timer, 0, ITIMERSPEC(SHORT, 0), NULL));
    AWAIT(caught[SIGUSR1]);
    CHECK(caught_by == gettid());
    CHECK(caught_info.si_code == SI_TIMER);
    return unused;
}

static void test_sigev_thread_id(void) {
    catch_signal(SIGUSR1, 0);
    join(start_thread(await_own_timer, NULL));
}

static int new_timerfd(int flags, long value, long interval) {
    int fd = MUST(timerfd_create(CLOCK_MONOTONIC, flags));
    MUST(timerfd_settime(fd, 0, ITIMERSPEC(value, interval), NULL));
    return fd;
}

static long expirations(int fd) {
    uint64_t count;
    return read(fd, &count, sizeof count) == sizeof count ? (long)count : -1;
}

static long timerfd_remaining(int fd) {
    struct itimerspec value;
    return timerfd_gettime(fd, &value) ? -1 : from_timespec(value.it_value);
}

static int poll_one(int fd, int timeout) {
    struct pollfd entry = {fd, POLLIN | POLLOUT, 0};
    MUST(poll(&entry, 1, timeout));
    return entry.revents;
}

static void test_timerfd_create(void) {
    int fd = MUST(timerfd_create(CLOCK_REALTIME, 0));
    SHOW(fcntl(fd, F_GETFD));
    SHOW(fcntl(fd, F_GETFL));
    fd = MUST(timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC | TFD_NONBLOCK));
    SHOW(fcntl(fd, F_GETFD));
    SHOW(fcntl(fd, F_GETFL));
    SHOW(poll_one(fd, 0));
    SHOW(expirations(fd));
    SHOW(write(fd, &(uint64_t){1}, 8));
    SHOW(timerfd_create(CLOCK_MONOTONIC, 1));
    SHOW(timerfd_create(CLOCK_MONOTONIC_RAW, 0));
    SHOW(timerfd_create(CLOCK_PROCESS_CPUTIME_ID, 0));
    SHOW(timerfd_create(BAD_CLOCK, 0));
}

static void test_timerfd_settime(void) {
    int fd = MUST(timerfd_create(CLOCK_REALTIME, 0));
    struct itimerspec old = {{7, 7}, {7, 7}};
    SHOW(timerfd_settime(fd, 0, ITIMERSPEC(LONG, 1234567891), &old));
    CHECK(from_timespec(old.it_value) == 0 && from_timespec(old.it_interval) == 0);
    sleep_for(SHORT);
    SHOW(timerfd_settime(fd, 0, ITIMERSPEC(0, 0), &old));
    SHOW(rounded(from_timespec(old.it_value)));
    CHECK(from_timespec(old.it_value) <= LONG - SHORT);
    SHOW(from_timespec(old.it_interval));
    SHOW_WAIT(timerfd_settime(fd, TFD_TIMER_ABSTIME, ITIMERSPEC(now(CLOCK_REALTIME) + SHORT, 0), NULL),
              expirations(fd));
    SHOW(timerfd_settime(fd, TFD_TIMER_ABSTIME, ITIMERSPEC(now(CLOCK_REALTIME) - 3 * LONG, LONG), NULL));
    SHOW(expirations(fd));
    SHOW(rounded(timerfd_remaining(fd)));
    SHOW(timerfd_settime(fd, TFD_TIMER_ABSTIME | TFD_TIMER_CANCEL_ON_SET, ITIMERSPEC(1, 0), NULL));
    SHOW(expirations(fd));
    SHOW(timerfd_settime(fd, 0, &(struct itimerspec){.it_value = {LONG_MAX, 0}}, NULL));
    SHOW(poll_one(fd, 1));

    SHOW(timerfd_settime(fd, 4, ITIMERSPEC(LONG, 0), NULL));
    SHOW(timerfd_settime(fd, 0, &(struct itimerspec){.it_value = {0, SECOND}}, NULL));
    SHOW(timerfd_settime(fd, 0, &(struct itimerspec){.it_interval = {-1, 0}}, NULL));
    SHOW(timerfd_settime(BAD_FD, 0, ITIMERSPEC(LONG, 0), NULL));
    SHOW(timerfd_settime(new_pipe().reader, 0, ITIMERSPEC(LONG, 0), NULL));
    SHOW(SYS(timerfd_settime, fd, 0, BAD_ADDRESS, NULL));
    SHOW(SYS(timerfd_settime, fd, 0, ITIMERSPEC(LONG, 0), BAD_ADDRESS));
}

static void test_timerfd_gettime(void) {
    int fd = new_timerfd(0, LONG, SECOND);
    struct itimerspec value;
    SHOW(timerfd_gettime(fd, &value));
    SHOW(rounded(from_timespec(value.it_value)));
    SHOW(from_timespec(value.it_interval));
    SHOW(timerfd_remaining(BAD_FD));
    SHOW(timerfd_remaining(new_pipe().reader));
    SHOW(SYS(timerfd_gettime, fd, BAD_ADDRESS));
}

static void arm_timerfd(int fd) { MUST(timerfd_settime(fd, 0, ITIMERSPEC(MS, 0), NULL)); }

static void test_timerfd_read(void) {
    int fd;
    uint64_t counts[2];
    SHOW_WAIT(expirations(fd = new_timerfd(0, SHORT, 0)));
    SHOW(timerfd_remaining(fd));
    SHOW(read(fd, counts, 7));
    SHOW_INTERRUPTED(0, expirations(fd));
    SHOW_INTERRUPTED(SA_RESTART, later(arm_timerfd, fd), expirations(fd));
    SHOW(arm_timerfd(fd), read(fd, counts, sizeof counts));
    SHOW(arm_timerfd(fd), readv(fd, &(struct iovec){counts, sizeof counts}, 1));
    SHOW(counts[0]);

    long began = now(CLOCK_MONOTONIC);
    fd = new_timerfd(0, MS, MS);
    sleep_for(10 * MS);
    long count = expirations(fd);
    CHECK(count >= 10 && count <= (now(CLOCK_MONOTONIC) - began) / MS);
    CHECK(expirations(fd) >= 1);
}

static void test_timerfd_rearm(void) {
    int fd = new_timerfd(TFD_NONBLOCK, MS, MS);
    SHOW(poll_one(fd, -1));
    SHOW(timerfd_settime(fd, 0, ITIMERSPEC(LONG, 0), NULL));
    SHOW(poll_one(fd, 0));
    SHOW(expirations(fd));
    arm_timerfd(fd);
    SHOW(poll_one(fd, -1));
    SHOW(timerfd_settime(fd, 0, ITIMERSPEC(0, 0), NULL));
    SHOW(expirations(fd));
}

static void test_timerfd_dup(void) {
    int fd = new_timerfd(0, LONG, 0), copy = MUST(dup(fd));
    close(fd);
    SHOW(rounded(timerfd_remaining(copy)));
    SHOW(timerfd_remaining(fd));
    CHECK(new_timerfd(0, 0, 0) == fd);
    arm_timerfd(copy);
    SHOW(expirations(copy));
    SHOW(poll_one(fd, 0));
    MUST(dup2(new_pipe().reader, copy));
    SHOW(timerfd_remaining(copy));
}

static void test_timerfd_in_epoll(void) {
    int epoll = MUST(epoll_create1(0)), fd = new_timerfd(0, MS, MS);
    struct epoll_event event;
    MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN}));
    SHOW(epoll_wait(epoll, &event, 1, -1));
    close(fd);
    SHOW_WAIT(epoll_wait(epoll, &event, 1, SHORT / MS));

    // Each arming gives one edge, also if nothing reads the count.
    fd = new_timerfd(0, 0, 0);
    MUST(epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &(struct epoll_event){.events = EPOLLIN | EPOLLET}));
    for (int i = 0; i < 2; i++) {
        arm_timerfd(fd);
        SHOW(epoll_wait(epoll, &event, 1, -1));
        SHOW(event.events);
        SHOW(epoll_wait(epoll, &event, 1, 1));
    }
}

// The timerfd that survives execve.
#define KEPT_FD 100

static void arm_all(void) {
    int id;
    alarm(50);
    MUST(SYS(timer_create, CLOCK_MONOTONIC, NULL, &id));
    SHOW(id);
    MUST(SYS(timer_settime, id, 0, ITIMERSPEC(LONG, 0), NULL));
    MUST(dup2(new_timerfd(TFD_CLOEXEC, LONG, 0), KEPT_FD));
}

static void show_inherited(void) {
    SHOW(rounded(itimer_remaining()));
    SHOW(SYS(timer_gettime, 0, ITIMERSPEC(0, 0)));
    SHOW(rounded(timerfd_remaining(KEPT_FD)));
    arm_timerfd(KEPT_FD);
    SHOW(poll_one(KEPT_FD, -1));
}

static void test_fork(void) {
    arm_all();
    SHOW(reap(CHILD(show_inherited())));
    SHOW(expirations(KEPT_FD));
    SHOW(rounded(itimer_remaining()));
}

static void test_execve(void) {
    arm_all();
    MUST(execl("/proc/self/exe", "timer", "--after-execve", NULL));
}

int main(int argc, char **argv) {
    static const struct test_case cases[] = {
        CASE(alarm), CASE(setitimer), CASE(getitimer), CASE(itimer_expires), CASE(timer_create),
        CASE(timer_settime), CASE(timer_gettime), CASE(timer_getoverrun), CASE(timer_delete), CASE(sigev_signal),
        CASE(sigev_none), CASE(sigev_thread), CASE(sigev_thread_id), CASE(timerfd_create), CASE(timerfd_settime),
        CASE(timerfd_gettime), CASE(timerfd_read), CASE(timerfd_rearm), CASE(timerfd_dup), CASE(timerfd_in_epoll),
        CASE(fork), CASE(execve),
    };
    if (argc > 1 && strcmp(argv[1], "--after-execve") == 0) return show_inherited(), EXIT_SUCCESS;
    return run_case(argc > 1 ? argv[1] : NULL, cases, COUNT(cases));
}
