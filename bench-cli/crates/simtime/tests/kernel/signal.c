// Sending signals, and waiting for them.
#include "cases.h"

#include <sys/epoll.h>
#include <sys/signalfd.h>

// Above SIGRTMAX.
#define BAD_SIGNAL 65

static void show_sender(const siginfo_t *info, pid_t sender) {
    SHOW(info->si_signo);
    // SI_QUEUE is -1, which SHOW would take for an error.
    if (info->si_code == SI_QUEUE) CHECK(info->si_code == SI_QUEUE);
    else SHOW(info->si_code);
    CHECK(info->si_pid == sender && info->si_uid == getuid());
}

static void test_kill(void) {
    catch_signal(SIGUSR1, 0);
    SHOW(kill(getpid(), SIGUSR1));
    SHOW(caught[SIGUSR1]);
    show_sender(&caught_info, getpid());
    SHOW(kill(getpid(), 0));
    SHOW(kill(getpid(), BAD_SIGNAL));
    SHOW(kill(getpid(), -1));
    SHOW(kill(BAD_PID, 0));
    SHOW(kill(-BAD_PID, 0));

    subject = "from a child";
    block(SIGUSR1);
    pid_t child = CHILD(sleep_for(SHORT), kill(getppid(), SIGUSR1));
    SHOW(sigsuspend(SET(0)));
    show_sender(&caught_info, child);
    MUST(waitid(P_PID, child, &(siginfo_t){0}, WEXITED | WNOWAIT));
    SHOW(kill(child, SIGTERM));
    SHOW(reap(child));
    SHOW(kill(child, 0));
}

static void test_kill_ends_blocked_process(void) {
    struct pipe pipe = new_pipe();
    int signals[] = {SIGTERM, SIGKILL, SIGRTMIN};
    for (size_t i = 0; i < COUNT(signals); i++) {
        pid_t children[] = {
            CHILD(sleep_for(LONG)),
            CHILD(take_byte(pipe.reader)),
            CHILD(join(later(take_byte, pipe.reader))),
            CHILD(sigwaitinfo(SET(SIGUSR1), NULL)),
        };
        sleep_for(SHORT);
        for (size_t j = 0; j < COUNT(children); j++) SHOW(kill(children[j], signals[i]), reap(children[j]));
    }
}

static void test_kill_process_group(void) {
    MUST(setpgid(0, 0));
    block(SIGUSR1);
    pid_t child = CHILD(sigwaitinfo(SET(SIGUSR1), NULL), _exit(1));
    SHOW(kill(0, SIGUSR1));
    SHOW(reap(child));
    SHOW(sigtimedwait(SET(SIGUSR1), NULL, TS(0)));

    pid_t leader = CHILD(pause()), member = CHILD(pause());
    MUST(setpgid(leader, leader));
    MUST(setpgid(member, leader));
    SHOW(kill(-leader, SIGTERM));
    SHOW(reap(leader));
    SHOW(reap(member));
}

static _Atomic pid_t receiver;

// Returns whether this thread ran the handler of SIGUSR1.
static void *receive(void *unused) {
    (void)unused;
    block(SIGUSR1);
    receiver = gettid();
    sigsuspend(SET(0));
    return (void *)(long)(caught_by == gettid());
}

static pthread_t start_receiver(void) {
    catch_signal(SIGUSR1, 0);
    receiver = 0;
    pthread_t thread = start_thread(receive, NULL);
    AWAIT(receiver);
    return thread;
}

static void test_tkill(void) {
    pthread_t thread = start_receiver();
    SHOW(SYS(tkill, receiver, SIGUSR1));
    SHOW(join(thread));
    show_sender(&caught_info, getpid());
    SHOW(SYS(tkill, 0, 0));
    SHOW(SYS(tkill, BAD_PID, 0));
    SHOW(SYS(tkill, gettid(), BAD_SIGNAL));
}

static void test_tgkill(void) {
    pthread_t thread = start_receiver();
    SHOW(tgkill(getpid(), receiver, 0));
    SHOW(tgkill(receiver, receiver, 0));
    SHOW(tgkill(getpid(), receiver, SIGUSR1));
    SHOW(join(thread));
    show_sender(&caught_info, getpid());
    SHOW(tgkill(getpid(), -1, 0));
    SHOW(tgkill(-1, gettid(), 0));
    SHOW(tgkill(getpid(), BAD_PID, 0));
    SHOW(tgkill(BAD_PID, gettid(), 0));
}

static void test_sigqueue(void) {
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    // Real-time signals queue, and arrive lowest number first. Standard signals merge.
    int signals[] = {SIGRTMIN + 1, SIGRTMIN, SIGUSR1, SIGRTMIN, SIGUSR1};
    for (int i = 0; i < (int)COUNT(signals); i++) SHOW(sigqueue(getpid(), signals[i], (union sigval){i}));
    siginfo_t info;
    while (sigtimedwait(&all, &info, TS(0)) > 0) {
        show_sender(&info, getpid());
        SHOW(info.si_value.sival_int);
    }
    SHOW(sigqueue(BAD_PID, 0, (union sigval){0}));
    SHOW(sigqueue(getpid(), BAD_SIGNAL, (union sigval){0}));
    SHOW(SYS(rt_sigqueueinfo, getpid(), SIGUSR1, BAD_ADDRESS));

    subject = "to a thread";
    pthread_t thread = start_receiver();
    SHOW(as_errno(pthread_sigqueue(thread, SIGUSR1, (union sigval){42})));
    SHOW(join(thread));
    show_sender(&caught_info, getpid());
    SHOW(caught_info.si_value.sival_int);
}

static void test_pidfd_send_signal(void) {
    block(SIGUSR1);
    siginfo_t info;
    pid_t child = CHILD(sigwaitinfo(SET(SIGUSR1), &info), show_sender(&info, getppid()));
    int pidfd = MUST(SYS(pidfd_open, child, 0));
    sleep_for(SHORT);
    MUST(SYS(pidfd_send_signal, pidfd, SIGUSR1, NULL, 0));
    SHOW(reap(child));
    SHOW(SYS(pidfd_send_signal, pidfd, 0, NULL, 0));
}

static void *pause_for_alarm(void *unused) {
    unblock(SIGALRM);
    SHOW_INTERRUPTED(0, pause());
    CHECK(caught_by == gettid());
    return unused;
}

static void test_pause(void) {
    SHOW_INTERRUPTED(0, pause());
    SHOW_INTERRUPTED(SA_RESTART, pause());
    block(SIGALRM);
    join(start_thread(pause_for_alarm, NULL));
}

static bool was_sigusr2_blocked;
static void note_mask(int number) { (void)number, was_sigusr2_blocked = is_blocked(SIGUSR2); }

static void test_sigsuspend(void) {
    catch_signal(SIGUSR1, SA_RESTART);
    block(SIGUSR1);
    raise(SIGUSR1);
    SHOW(sigsuspend(SET(0)));
    SHOW_WAIT(later(signal_process, SIGUSR1), sigsuspend(SET(0)));
    CHECK(caught[SIGUSR1] == 2 && is_blocked(SIGUSR1));
    SHOW_INTERRUPTED(0, later(signal_process, SIGUSR1), sigsuspend(SET(SIGALRM)));
    SHOW(caught[SIGUSR1]);

    // The handler runs with the temporary mask.
    signal(SIGUSR1, note_mask);
    raise(SIGUSR1);
    SHOW(sigsuspend(SET(SIGUSR2)));
    CHECK(was_sigusr2_blocked && !is_blocked(SIGUSR2));

    SHOW(SYS(rt_sigsuspend, BAD_ADDRESS, SIGSET_SIZE));
    SHOW(SYS(rt_sigsuspend, SET(0), 4L));
}

static void test_sigtimedwait(void) {
    siginfo_t info;
    catch_signal(SIGUSR1, 0);
    block(SIGUSR1);
    SHOW(sigtimedwait(SET(SIGUSR1), &info, TS(0)));
    SHOW_WAIT(sigtimedwait(SET(SIGUSR1), &info, TS(SHORT)));
    SHOW_WAIT(sigtimedwait(SET(0), NULL, TS(SHORT)));
    SHOW_INTERRUPTED(SA_RESTART, sigtimedwait(SET(SIGUSR1), &info, TS(LONG)));
    SHOW_INTERRUPTED(0, sigtimedwait(SET(SIGUSR1), &info, NULL));
    SHOW_WAIT(later(signal_process, SIGUSR1), sigtimedwait(SET(SIGUSR1), &info, TIMESPEC(LONG_MAX, 0)));
    show_sender(&info, getpid());
    raise(SIGUSR1);
    SHOW(SYS(rt_sigtimedwait, SET(SIGUSR1), &info, NULL, SIGSET_SIZE));
    show_sender(&info, getpid());
    CHECK(caught[SIGUSR1] == 0 && is_blocked(SIGUSR1) && !is_pending(SIGUSR1));

    // A signal that is waited for is accepted, even if it is not blocked.
    SHOW_INTERRUPTED(0, sigwaitinfo(SET(SIGALRM), NULL));

    raise(SIGUSR1);
    SHOW(SYS(rt_sigtimedwait, SET(SIGUSR1), NULL, TIMESPEC(0, SECOND), SIGSET_SIZE));
    SHOW(SYS(rt_sigtimedwait, SET(SIGUSR1), NULL, TIMESPEC(-1, 0), SIGSET_SIZE));
    SHOW(SYS(rt_sigtimedwait, SET(SIGUSR1), NULL, BAD_ADDRESS, SIGSET_SIZE));
    SHOW(SYS(rt_sigtimedwait, BAD_ADDRESS, NULL, NULL, SIGSET_SIZE));
    SHOW(SYS(rt_sigtimedwait, SET(SIGUSR1), NULL, NULL, 4L));
    SHOW(SYS(rt_sigtimedwait, SET(SIGUSR1), BAD_ADDRESS, NULL, SIGSET_SIZE));
    CHECK(!is_pending(SIGUSR1));
}

static void test_signalfd(void) {
    struct signalfd_siginfo infos[3];
    block(SIGRTMIN);
    block(SIGCHLD);
    int fd = MUST(signalfd(-1, SET(SIGRTMIN), 0));
    for (int i = 0; i < 2; i++) sigqueue(getpid(), SIGRTMIN, (union sigval){i});
    SHOW(read(fd, infos, sizeof *infos - 1));
    SHOW(read(fd, infos, sizeof infos));
    SHOW(infos[1].ssi_int);
    SHOW_INTERRUPTED(0, read(fd, infos, sizeof infos));
    SHOW_INTERRUPTED(SA_RESTART, later(signal_process, SIGRTMIN), read(fd, infos, sizeof infos));
    CHECK(infos[0].ssi_code == SI_USER && (pid_t)infos[0].ssi_pid == getpid());

    CHECK(signalfd(fd, SET(SIGCHLD), 0) == fd);
    pid_t child = CHILD(sleep_for(SHORT), _exit(3));
    SHOW(read(fd, infos, sizeof infos));
    CHECK(infos[0].ssi_code == CLD_EXITED && (pid_t)infos[0].ssi_pid == child);
    SHOW(infos[0].ssi_status);
    SHOW(reap(child));
    SHOW(read(signalfd(-1, SET(SIGCHLD), SFD_NONBLOCK), infos, sizeof infos));
}

static void *sleep_undisturbed(void *unused) {
    (void)unused;
    return (void *)(long)nanosleep(TS(3 * SHORT), NULL);
}

static void *accept_sigusr1(void *unused) {
    (void)unused;
    return (void *)(long)sigwaitinfo(SET(SIGUSR1), NULL);
}

static _Atomic bool is_standing_by;

static void *stand_by(void *unused) {
    is_standing_by = true;
    pause();
    return unused;
}

static void test_process_directed_signal(void) {
    subject = "the only thread that does not block it";
    block(SIGUSR1);
    pthread_t bystander = start_thread(sleep_undisturbed, NULL), thread = start_receiver();
    signal_process(SIGUSR1);
    SHOW(join(thread));
    SHOW(join(bystander));

    subject = "the thread in sigwaitinfo";
    thread = start_thread(accept_sigusr1, NULL);
    later(signal_process, SIGUSR1);
    SHOW(join(thread));
    SHOW(caught[SIGUSR1]);

    subject = "the first thread that unblocks it";
    signal_process(SIGUSR1);
    SHOW(join(start_receiver()));

    subject = "the main thread if it can";
    unblock(SIGUSR1);
    bystander = start_thread(stand_by, NULL);
    // A thread that is still starting changes its mask, and may take the signal then.
    AWAIT(is_standing_by);
    signal_process(SIGUSR1);
    AWAIT(caught[SIGUSR1] == 3);
    CHECK(caught[SIGUSR1] == 3 && caught_by == getpid());
}

static _Atomic bool is_done;

static void keep_signalling(int number) {
    while (!is_done) signal_process(number), sleep_for(MS);
}

// The kernel discards ignored signals, but not those of a traced process.
static void test_ignored_signals(void) {
    signal(SIGUSR1, SIG_IGN);
    signal(SIGALRM, SIG_IGN);
    repeat_alarm(MS);
    pthread_t senders[] = {later(keep_signalling, SIGUSR1), later(keep_signalling, SIGWINCH)};
    pid_t child = CHILD(sleep_for(SHORT));
    SHOW_WAIT(nanosleep(TS(2 * SHORT), NULL));
    SHOW_WAIT(poll(NULL, 0, SHORT / MS));
    SHOW_WAIT(epoll_wait(epoll_create1(0), &(struct epoll_event){0}, 1, SHORT / MS));
    SHOW_WAIT(sigtimedwait(SET(SIGUSR2), NULL, TS(SHORT)));
    catch_signal(SIGUSR2, 0);
    block(SIGUSR2);
    SHOW_WAIT(later(signal_process, SIGUSR2), sigsuspend(SET(0)));
    SHOW(caught[SIGUSR2]);
    is_done = true;
    join(senders[0]), join(senders[1]), reap(child);
}

static void show_change(pid_t child, int options) {
    siginfo_t info;
    SHOW(waitid(P_PID, child, &info, options));
    SHOW(info.si_code);
    SHOW(info.si_status);
}

static void test_stop_and_continue(void) {
    struct pipe input = new_pipe(), output = new_pipe();
    pid_t child = CHILD(for (;;) take_byte(input.reader), put_byte(output.writer));
    sleep_for(SHORT);
    SHOW(kill(child, SIGSTOP));
    show_change(child, WSTOPPED);
    put_byte(input.writer);
    SHOW_WAIT(poll(&(struct pollfd){output.reader, POLLIN, 0}, 1, SHORT / MS));
    SHOW(kill(child, SIGCONT));
    show_change(child, WCONTINUED);
    SHOW(poll(&(struct pollfd){output.reader, POLLIN, 0}, 1, -1));

    // Only SIGKILL ends a stopped process.
    kill(child, SIGSTOP);
    show_change(child, WSTOPPED);
    kill(child, SIGTERM);
    sleep_for(SHORT);
    SHOW(waitpid(child, NULL, WNOHANG));
    kill(child, SIGKILL);
    SHOW(reap(child));
}

static void test_stop_during_sleep(void) {
    struct pipe done = new_pipe();
    pid_t child = CHILD(SHOW_WAIT(nanosleep(TS(3 * SHORT), NULL)); take_byte(done.reader));
    sleep_for(SHORT);
    kill(child, SIGSTOP);
    MUST(waitpid(child, NULL, WUNTRACED));
    sleep_for(SHORT);
    kill(child, SIGCONT);
    put_byte(done.writer);
    SHOW(reap(child));
}

static void test_sigchld(void) {
    struct pipe done = new_pipe();
    catch_signal(SIGCHLD, 0);
    block(SIGCHLD);
    pid_t child = CHILD(raise(SIGSTOP), take_byte(done.reader), _exit(3));
    for (int change = 0; change < 3; change++) {
        sigsuspend(SET(0));
        show_sender(&caught_info, child);
        SHOW(caught_info.si_status);
        if (change == 0) kill(child, SIGCONT);
        if (change == 1) put_byte(done.writer);
    }
    SHOW(reap(child));
}

static int cleanups;
static void count_cleanup(void *unused) { (void)unused, cleanups++; }

static void *block_in_call(void *call) {
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
    pthread_cleanup_push(count_cleanup, NULL);
    if (!strcmp(call, "pause")) pause();
    if (!strcmp(call, "nanosleep")) nanosleep(TS(LONG), NULL);
    if (!strcmp(call, "read")) take_byte(new_pipe().reader);
    if (!strcmp(call, "poll")) poll(NULL, 0, -1);
    if (!strcmp(call, "sigwaitinfo")) sigwaitinfo(SET(SIGUSR1), NULL);
    if (!strcmp(call, "pthread_cond_wait")) pthread_mutex_lock(&mutex), pthread_cond_wait(&condition, &mutex);
    pthread_cleanup_pop(false);
    return NULL;
}

static void test_pthread_cancel(void) {
    char *calls[] = {"pause", "nanosleep", "read", "poll", "sigwaitinfo", "pthread_cond_wait"};
    for (size_t i = 0; i < COUNT(calls); i++) {
        subject = calls[i];
        pthread_t thread = start_thread(block_in_call, calls[i]);
        sleep_for(SHORT);
        SHOW(pthread_cancel(thread));
        CHECK(join(thread) == (long)PTHREAD_CANCELED);
        SHOW(cleanups);
    }
}

static void sleep_in_handler(int number) { (void)number, sleep_for(SHORT); }

static void test_handler_that_blocks(void) {
    struct pipe pipe = new_pipe();
    signal(SIGUSR1, sleep_in_handler);
    later(signal_process, SIGUSR1);
    pid_t child = CHILD(sleep_for(3 * SHORT), put_byte(pipe.writer));
    SHOW(read(pipe.reader, &(char){0}, 1));
    SHOW(reap(child));
}

int main(int argc, char **argv) {
    static const struct test_case cases[] = {
        CASE(kill), CASE(kill_ends_blocked_process), CASE(kill_process_group), CASE(tkill), CASE(tgkill),
        CASE(sigqueue), CASE(pidfd_send_signal), CASE(pause), CASE(sigsuspend), CASE(sigtimedwait), CASE(signalfd),
        CASE(process_directed_signal), CASE(ignored_signals), CASE(stop_and_continue), CASE(stop_during_sleep),
        CASE(sigchld), CASE(pthread_cancel), CASE(handler_that_blocks),
    };
    return run_case(argc > 1 ? argv[1] : NULL, cases, COUNT(cases));
}
