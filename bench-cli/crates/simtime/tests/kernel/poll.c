// Waiting for one of several file descriptors.
#include "cases.h"

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/select.h>
#include <sys/signalfd.h>
#include <sys/socket.h>

// Has every bit of revents set, so that a call that does not write revents is noticed.
static struct pollfd watch(int fd, short events) { return (struct pollfd){fd, events, -1}; }

// Leaves SIGUSR1 blocked and pending, for a temporary signal mask to unblock.
static void hold_sigusr1(void) {
    catch_signal(SIGUSR1, SA_RESTART);
    block(SIGUSR1);
    raise(SIGUSR1);
}

#ifdef SYS_poll
static void test_poll(void) {
    struct pipe pipe = new_pipe();
    struct pollfd fds[] = {watch(pipe.reader, POLLIN), watch(-1, POLLIN)};
    SHOW(SYS(poll, fds, 2, 0));
    CHECK(fds[0].revents == 0 && fds[1].revents == 0);
    fds[0].revents = fds[1].revents = -1;
    SHOW_WAIT(SYS(poll, fds, 2, SHORT / MS));
    CHECK(fds[0].revents == 0 && fds[1].revents == 0);
    SHOW_WAIT(SYS(poll, NULL, 0, SHORT / MS));
    int timeouts[] = {-1, INT_MIN, INT_MAX};
    for (size_t i = 0; i < COUNT(timeouts); i++) {
        SHOW_WAIT(later(put_byte, pipe.writer), SYS(poll, fds, 2, timeouts[i]));
        SHOW(fds[0].revents);
        take_byte(pipe.reader);
    }
    fds[0].revents = -1;
    SHOW_INTERRUPTED(SA_RESTART, SYS(poll, fds, 1, LONG / MS));
    SHOW(fds[0].revents);

    SHOW(SYS(poll, BAD_ADDRESS, 1, -1));
    SHOW(SYS(poll, fds, INT_MAX, -1));
    // The time-out is an int, so the upper half of its register does not count.
    SHOW(SYS(poll, fds, 1, 1L << 32));
}
#endif

static void test_poll_events(void) {
    struct pipe pipe = new_pipe();
    struct pollfd fds[] = {
        watch(pipe.reader, POLLIN), watch(pipe.writer, POLLIN | POLLOUT), watch(BAD_FD, 0),
        watch(new_file(), POLLIN | POLLOUT),
    };
    SHOW(poll(fds, COUNT(fds), -1));
    for (size_t i = 0; i < COUNT(fds); i++) SHOW(fds[i].revents);

    fds[0] = watch(pipe.reader, 0);
    SHOW_WAIT(later(close_fd, pipe.writer), poll(fds, 1, -1));
    SHOW(fds[0].revents);

    pipe = new_pipe();
    fcntl(pipe.writer, F_SETFL, O_NONBLOCK);
    while (write(pipe.writer, (char[PIPE_BUF]){0}, PIPE_BUF) > 0) {}
    fds[0] = watch(pipe.writer, POLLOUT);
    SHOW_WAIT(later(close_fd, pipe.reader), poll(fds, 1, -1));
    SHOW(fds[0].revents);

    int sockets[2];
    MUST(socketpair(AF_UNIX, SOCK_STREAM, 0, sockets));
    fds[0] = watch(sockets[0], POLLRDHUP);
    SHOW_WAIT(CHILD(sleep_for(SHORT), shutdown(sockets[1], SHUT_WR)), poll(fds, 1, -1));
    SHOW(fds[0].revents);
    MUST(wait(NULL));
}

static void test_ppoll(void) {
    struct pipe pipe = new_pipe();
    struct pollfd fd = watch(pipe.reader, POLLIN);
    struct timespec timeout = to_timespec(SHORT);
    SHOW_WAIT(SYS(ppoll, &fd, 1, &timeout, NULL, 0L));
    SHOW(fd.revents);
    SHOW(from_timespec(timeout));
    SHOW(SYS(ppoll, &fd, 1, TS(0), NULL, 0L));
    timeout = to_timespec(LONG);
    SHOW_INTERRUPTED(SA_RESTART, SYS(ppoll, &fd, 1, &timeout, NULL, 0L));
    SHOW(rounded(from_timespec(timeout)));
    CHECK(from_timespec(timeout) < LONG);
    SHOW_INTERRUPTED(0, SYS(ppoll, &fd, 1, TIMESPEC(LONG_MAX, SECOND - 1), NULL, 0L));
    SHOW_WAIT(later(put_byte, pipe.writer), SYS(ppoll, &fd, 1, NULL, NULL, 0L));
    take_byte(pipe.reader);
    timeout = to_timespec(LONG);
    SHOW_WAIT(later(put_byte, pipe.writer), SYS(ppoll, &fd, 1, &timeout, NULL, 0L));
    SHOW(rounded(from_timespec(timeout)));
    CHECK(from_timespec(timeout) < LONG);

    SHOW(SYS(ppoll, &fd, 1, TIMESPEC(-1, 0), NULL, 0L));
    SHOW(SYS(ppoll, &fd, 1, TIMESPEC(0, SECOND), NULL, 0L));
    SHOW(SYS(ppoll, &fd, 1, BAD_ADDRESS, NULL, 0L));
    SHOW(SYS(ppoll, &fd, 1, NULL, BAD_ADDRESS, SIGSET_SIZE));
    SHOW(SYS(ppoll, &fd, 1, NULL, SET(0), 4L));
    // A time-out in read-only memory is not updated, and that is no error.
    static const struct timespec constant = {0, SHORT};
    SHOW_WAIT(SYS(ppoll, NULL, 0, &constant, NULL, 0L));
}

static void test_ppoll_sigmask(void) {
    struct pipe pipe = new_pipe();
    struct pollfd fd = watch(pipe.reader, POLLIN);
    hold_sigusr1();
    SHOW_WAIT(ppoll(&fd, 1, TS(SHORT), SET(SIGUSR1)));
    SHOW(ppoll(&fd, 1, TS(LONG), SET(0)));
    CHECK(caught[SIGUSR1] == 1 && is_blocked(SIGUSR1));
    raise(SIGUSR1);
    SHOW(ppoll(&fd, 1, TS(0), SET(0)));
    SHOW_WAIT(later(signal_process, SIGUSR1), ppoll(&fd, 1, NULL, SET(0)));
    CHECK(caught[SIGUSR1] == 3 && is_blocked(SIGUSR1));

    // A ready file descriptor wins over a pending signal.
    raise(SIGUSR1);
    put_byte(pipe.writer);
    SHOW(ppoll(&fd, 1, NULL, SET(0)));
    CHECK(caught[SIGUSR1] == 3 && is_pending(SIGUSR1));

    // A signal that only the temporary mask blocks does not interrupt.
    unblock(SIGUSR1);
    SHOW_INTERRUPTED(0, ppoll(NULL, 0, TS(SHORT), SET(SIGALRM)));
    CHECK(caught[SIGALRM] > 0 && !is_blocked(SIGALRM));
}

static fd_set only(int fd) {
    fd_set set;
    FD_ZERO(&set);
    FD_SET(fd, &set);
    return set;
}

#ifdef SYS_select
static void test_select(void) {
    struct pipe pipe = new_pipe();
    int nfds = pipe.writer + 1;
    fd_set readfds = only(pipe.reader), exceptfds = readfds;
    struct timeval timeout = to_timeval(SHORT);
    SHOW_WAIT(SYS(select, nfds, &readfds, NULL, &exceptfds, &timeout));
    CHECK(!FD_ISSET(pipe.reader, &readfds) && !FD_ISSET(pipe.reader, &exceptfds));
    SHOW(from_timeval(timeout));
    SHOW_WAIT(SYS(select, 0, NULL, NULL, NULL, TV(SHORT)));

    readfds = only(pipe.reader), timeout = to_timeval(LONG);
    SHOW_INTERRUPTED(SA_RESTART, SYS(select, nfds, &readfds, NULL, NULL, &timeout));
    CHECK(FD_ISSET(pipe.reader, &readfds));
    SHOW(rounded(from_timeval(timeout)));
    CHECK(from_timeval(timeout) < LONG);
    SHOW_INTERRUPTED(0, SYS(select, 0, NULL, NULL, NULL, TIMEVAL(LONG_MAX, 0)));

    timeout = to_timeval(LONG);
    SHOW_WAIT(later(put_byte, pipe.writer), SYS(select, nfds, &readfds, NULL, NULL, &timeout));
    CHECK(FD_ISSET(pipe.reader, &readfds));
    SHOW(rounded(from_timeval(timeout)));
    CHECK(from_timeval(timeout) < LONG);

    // Unlike pselect6, select carries excess microseconds over to the seconds.
    timeout = (struct timeval){0, LONG / 1000};
    SHOW(SYS(select, nfds, &readfds, NULL, NULL, &timeout));
    SHOW(rounded(timeout.tv_sec * SECOND));
    SHOW(SYS(select, 0, NULL, NULL, NULL, TIMEVAL(-1, 0)));
    SHOW(SYS(select, 0, NULL, NULL, NULL, TIMEVAL(0, -1)));
    SHOW(SYS(select, 0, NULL, NULL, NULL, BAD_ADDRESS));
    SHOW(SYS(select, -1, NULL, NULL, NULL, NULL));
    SHOW(SYS(select, nfds, BAD_ADDRESS, NULL, NULL, NULL));
}
#endif

static void test_select_sets(void) {
    struct pipe pipe = new_pipe();
    fd_set readfds = only(pipe.reader), writefds = only(pipe.writer), exceptfds = only(pipe.reader);
    SHOW(select(pipe.writer + 1, &readfds, &writefds, &exceptfds, NULL));
    CHECK(!FD_ISSET(pipe.reader, &readfds) && FD_ISSET(pipe.writer, &writefds) && !FD_ISSET(pipe.reader, &exceptfds));
    // File descriptors from nfds on are ignored.
    SHOW_WAIT(select(pipe.writer, NULL, &writefds, NULL, TV(SHORT)));

    int file = MUST(dup2(new_file(), 200));
    readfds = writefds = only(file);
    SHOW(select(FD_SETSIZE, &readfds, &writefds, NULL, TV(0)));

    readfds = only(pipe.reader);
    SHOW_WAIT(later(close_fd, pipe.writer), select(FD_SETSIZE, &readfds, NULL, NULL, NULL));
    readfds = only(pipe.writer);
    SHOW(select(pipe.writer + 1, &readfds, NULL, NULL, NULL));
    CHECK(FD_ISSET(pipe.writer, &readfds));
}

static void test_pselect6(void) {
    struct pipe pipe = new_pipe();
    fd_set readfds = only(pipe.reader);
    struct timespec timeout = to_timespec(SHORT);
    SHOW_WAIT(SYS(pselect6, pipe.reader + 1, &readfds, NULL, NULL, &timeout, NULL));
    CHECK(!FD_ISSET(pipe.reader, &readfds));
    SHOW(from_timespec(timeout));
    timeout = to_timespec(LONG);
    SHOW_INTERRUPTED(SA_RESTART, SYS(pselect6, 0, NULL, NULL, NULL, &timeout, NULL));
    SHOW(rounded(from_timespec(timeout)));
    CHECK(from_timespec(timeout) < LONG);

    SHOW(SYS(pselect6, 0, NULL, NULL, NULL, TIMESPEC(0, SECOND), NULL));
    SHOW(SYS(pselect6, 0, NULL, NULL, NULL, BAD_ADDRESS, NULL));
    SHOW(SYS(pselect6, 0, NULL, NULL, NULL, TS(0), BAD_ADDRESS));
    SHOW(SYS(pselect6, 0, NULL, NULL, NULL, TS(0), (long[]){(long)BAD_ADDRESS, SIGSET_SIZE}));
    SHOW(SYS(pselect6, 0, NULL, NULL, NULL, TS(0), (long[]){(long)SET(0), 4}));
    SHOW(SYS(pselect6, 0, NULL, NULL, NULL, TS(0), (long[]){0, 4}));

    hold_sigusr1();
    SHOW_WAIT(pselect(0, NULL, NULL, NULL, TS(SHORT), SET(SIGUSR1)));
    SHOW(pselect(0, NULL, NULL, NULL, TS(LONG), SET(0)));
    SHOW_WAIT(later(signal_process, SIGUSR1), pselect(0, NULL, NULL, NULL, NULL, SET(0)));
    CHECK(caught[SIGUSR1] == 2 && is_blocked(SIGUSR1));
    SHOW_INTERRUPTED(0, pselect(0, NULL, NULL, NULL, TS(SHORT), SET(SIGALRM)));
}

static void control(int epoll, int op, int fd, uint32_t events) {
    MUST(epoll_ctl(epoll, op, fd, &(struct epoll_event){events, {.u64 = 0x1122334455667788}}));
}

static int new_epoll(int fd, uint32_t events) {
    int epoll = MUST(epoll_create1(0));
    control(epoll, EPOLL_CTL_ADD, fd, events);
    return epoll;
}

static struct epoll_event events[4];

static void test_epoll_wait(void) {
    struct pipe pipe = new_pipe();
    int epoll = new_epoll(pipe.reader, EPOLLIN);
    SHOW(epoll_wait(epoll, events, 4, 0));
    SHOW_WAIT(epoll_wait(epoll, events, 4, SHORT / MS));
    SHOW_INTERRUPTED(SA_RESTART, epoll_wait(epoll, events, 4, -1));
    SHOW_INTERRUPTED(0, epoll_wait(epoll, events, 4, INT_MAX));
    SHOW_WAIT(later(put_byte, pipe.writer), epoll_wait(epoll, events, 4, -2));
    SHOW(events[0].events);
    CHECK(events[0].data.u64 == 0x1122334455667788);
    control(epoll, EPOLL_CTL_ADD, pipe.writer, EPOLLOUT);
    SHOW(epoll_wait(epoll, events, 4, -1));
    SHOW(epoll_wait(epoll, events, 1, -1));

    SHOW(epoll_wait(epoll, events, 0, -1));
    SHOW(epoll_wait(BAD_FD, events, 4, -1));
    SHOW(epoll_wait(pipe.reader, events, 4, -1));
    SHOW(SYS(epoll_pwait, epoll, events, -1, -1, NULL, 0L));
    SHOW(SYS(epoll_pwait, epoll, BAD_ADDRESS, 4, -1, NULL, 0L));
}

static void add_writable(int epoll) { control(epoll, EPOLL_CTL_ADD, new_pipe().writer, EPOLLOUT); }

static void test_epoll_modes(void) {
    struct pipe pipe = new_pipe();
    int edge = new_epoll(pipe.reader, EPOLLIN | EPOLLET), once = new_epoll(pipe.reader, EPOLLIN | EPOLLONESHOT);
    int outer = new_epoll(edge, EPOLLIN);
    SHOW_WAIT(later(put_byte, pipe.writer), epoll_wait(outer, events, 4, -1));
    SHOW(poll(&(struct pollfd){edge, POLLIN, 0}, 1, -1));
    SHOW(epoll_wait(edge, events, 4, -1));
    SHOW_WAIT(epoll_wait(edge, events, 4, SHORT / MS));
    SHOW(epoll_wait(once, events, 4, -1));
    SHOW_WAIT(later(put_byte, pipe.writer), epoll_wait(edge, events, 4, -1));
    SHOW_WAIT(epoll_wait(once, events, 4, SHORT / MS));
    control(once, EPOLL_CTL_MOD, pipe.reader, EPOLLIN | EPOLLONESHOT);
    SHOW(epoll_wait(once, events, 4, -1));
    SHOW_WAIT(later(add_writable, once), epoll_wait(once, events, 4, -1));
    SHOW(events[0].events);
}

static void *await_edge(void *epoll) {
    return (void *)(long)epoll_wait(*(int *)epoll, &(struct epoll_event){0}, 1, 5 * SHORT / MS);
}

static void test_epoll_edge_reaches_one_thread(void) {
    struct pipe pipe = new_pipe();
    int epoll = new_epoll(pipe.reader, EPOLLIN | EPOLLET);
    pthread_t first = start_thread(await_edge, &epoll), second = start_thread(await_edge, &epoll);
    sleep_for(SHORT);
    put_byte(pipe.writer);
    long edges = join(first) + join(second);
    SHOW(edges + epoll_wait(epoll, events, 4, 0));
}

static void test_epoll_pwait(void) {
    struct pipe pipe = new_pipe();
    int epoll = new_epoll(pipe.reader, EPOLLIN);
    hold_sigusr1();
    SHOW_WAIT(epoll_pwait(epoll, events, 4, SHORT / MS, SET(SIGUSR1)));
    // With a time-out of zero, epoll_pwait does not look for signals.
    SHOW(epoll_pwait(epoll, events, 4, 0, SET(0)));
    SHOW(epoll_pwait(epoll, events, 4, LONG / MS, SET(0)));
    SHOW_WAIT(later(signal_process, SIGUSR1), epoll_pwait(epoll, events, 4, -1, SET(0)));
    CHECK(caught[SIGUSR1] == 2 && is_blocked(SIGUSR1));
    raise(SIGUSR1);
    put_byte(pipe.writer);
    SHOW(epoll_pwait(epoll, events, 4, -1, SET(0)));
    CHECK(is_pending(SIGUSR1));
    SHOW(SYS(epoll_pwait, epoll, events, 4, -1, BAD_ADDRESS, SIGSET_SIZE));
    SHOW(SYS(epoll_pwait, epoll, events, 4, -1, SET(0), 4L));
}

#ifdef SYS_epoll_pwait2
static void test_epoll_pwait2(void) {
    struct pipe pipe = new_pipe();
    int epoll = new_epoll(pipe.reader, EPOLLIN);
    struct timespec timeout = to_timespec(SHORT);
    SHOW_WAIT(SYS(epoll_pwait2, epoll, events, 4, &timeout, NULL, 0L));
    SHOW(from_timespec(timeout));
    SHOW(SYS(epoll_pwait2, epoll, events, 4, TS(0), NULL, 0L));
    SHOW(SYS(epoll_pwait2, epoll, events, 4, TS(1), NULL, 0L));
    SHOW(SYS(epoll_pwait2, epoll, events, 4, TIMESPEC(0, SECOND), NULL, 0L));
    SHOW(SYS(epoll_pwait2, epoll, events, 4, TIMESPEC(-1, 0), NULL, 0L));
    SHOW(SYS(epoll_pwait2, epoll, events, 4, BAD_ADDRESS, NULL, 0L));
    hold_sigusr1();
    SHOW(SYS(epoll_pwait2, epoll, events, 4, TIMESPEC(LONG_MAX, 0), SET(0), SIGSET_SIZE));
    CHECK(caught[SIGUSR1] == 1 && is_blocked(SIGUSR1));
    SHOW_WAIT(later(put_byte, pipe.writer), SYS(epoll_pwait2, epoll, events, 4, NULL, NULL, 0L));
}
#endif

// Shows that each kind of call wakes up when `wake` makes a file descriptor readable.
static void show_wakeups(int fd, void (*wake)(int), int argument) {
    char buffer[sizeof(struct signalfd_siginfo)];
    SHOW_WAIT(later(wake, argument), poll(&(struct pollfd){fd, POLLIN, 0}, 1, -1));
    SHOW(read(fd, buffer, sizeof buffer));
    SHOW_WAIT(later(wake, argument), select(fd + 1, (fd_set[]){only(fd)}, NULL, NULL, NULL));
    SHOW(read(fd, buffer, sizeof buffer));
    SHOW_WAIT(later(wake, argument), epoll_wait(new_epoll(fd, EPOLLIN), events, 4, -1));
    SHOW(read(fd, buffer, sizeof buffer));
    SHOW_WAIT(later(wake, argument), read(fd, buffer, sizeof buffer));
    SHOW_WAIT(poll(&(struct pollfd){fd, POLLIN, 0}, 1, SHORT / MS));
}

static void increment(int fd) { MUST(eventfd_write(fd, 1)); }
static void drain(int fd) { MUST(eventfd_read(fd, &(eventfd_t){0})); }

static void test_eventfd(void) {
    int fd = MUST(eventfd(0, 0));
    show_wakeups(fd, increment, fd);
    SHOW(read(fd, &(eventfd_t){0}, 7));
    SHOW(eventfd_write(fd, UINT64_MAX - 1));
    SHOW_WAIT(later(drain, fd), eventfd_write(fd, 1));
}

static pthread_t main_thread;
static void signal_main_thread(int number) { pthread_kill(main_thread, number); }

static void test_signalfd(void) {
    block(SIGUSR1);
    int fd = MUST(signalfd(-1, SET(SIGUSR1), 0));
    subject = "process";
    show_wakeups(fd, signal_process, SIGUSR1);
    subject = "thread";
    main_thread = pthread_self();
    show_wakeups(fd, signal_main_thread, SIGUSR1);
}

static void test_pidfd(void) {
    struct pipe done = new_pipe();
    pid_t child = CHILD(take_byte(done.reader), _exit(3));
    int pidfd = MUST(SYS(pidfd_open, child, 0)), epoll = new_epoll(pidfd, EPOLLIN);
    struct pollfd fd = watch(pidfd, POLLIN);
    SHOW_WAIT(poll(&fd, 1, SHORT / MS));
    SHOW_WAIT(later(put_byte, done.writer), poll(&fd, 1, -1));
    SHOW(fd.revents);
    SHOW(epoll_wait(epoll, events, 4, -1));
    SHOW(reap(child));
    SHOW(SYS(pidfd_open, child, 0));
}

int main(int argc, char **argv) {
    static const struct test_case cases[] = {
#ifdef SYS_poll
        CASE(poll),
#endif
#ifdef SYS_select
        CASE(select),
#endif
#ifdef SYS_epoll_pwait2
        CASE(epoll_pwait2),
#endif
        CASE(poll_events), CASE(ppoll), CASE(ppoll_sigmask), CASE(select_sets), CASE(pselect6), CASE(epoll_wait),
        CASE(epoll_modes), CASE(epoll_edge_reaches_one_thread), CASE(epoll_pwait), CASE(eventfd), CASE(signalfd),
        CASE(pidfd),
    };
    return run_case(argc > 1 ? argv[1] : NULL, cases, COUNT(cases));
}
