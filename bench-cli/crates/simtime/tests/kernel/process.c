// Creating processes, waiting for them, and their IDs.
#include "cases.h"

#include <sched.h>
#include <spawn.h>

// /proc/self/exe is gone once the main thread has exited.
#define SELF "/proc/thread-self/exe"

// What this program does when a case executes it again: checks its IDs, sleeps, and exits with status 3.
static int after_execve(const char *expected_pid) {
    if (*expected_pid) CHECK(getpid() == atoi(expected_pid));
    CHECK(gettid() == getpid());
    SHOW_WAIT(nanosleep(TS(SHORT), NULL));
    return 3;
}

static void execute_self(void) {
    char pid[16];
    snprintf(pid, sizeof pid, "%d", getpid());
    execl(SELF, "process", "--after-execve", pid, NULL);
}

static void test_fork(void) {
    pid_t parent = getpid(), *seen = shared_memory();
    pid_t child = CHILD(seen[0] = getpid(), seen[1] = gettid(), seen[2] = getppid(), _exit(3));
    SHOW(reap(child));
    CHECK(child > 0 && child != parent);
    CHECK(seen[0] == child && seen[1] == child && seen[2] == parent);

    // The child has only the thread that called fork, and no pending signals.
    block(SIGUSR1);
    raise(SIGUSR1);
    later(take_byte, new_pipe().reader);
    SHOW(reap(CHILD(CHECK(is_blocked(SIGUSR1) && !is_pending(SIGUSR1)), sleep_for(SHORT), SYS(exit, 4))));
}

static void test_vfork(void) {
    static volatile pid_t seen;
    pid_t child = vfork();
    if (child == 0) {
        sleep_for(SHORT);
        seen = getpid();
        _exit(3);
    }
    CHECK(seen == child);
    SHOW(reap(child));

    child = vfork();
    if (child == 0) execute_self(), _exit(1);
    SHOW(reap(child));

    child = vfork();
    if (child == 0) kill(getpid(), SIGKILL), _exit(1);
    SHOW(reap(child));
}

static void test_clone(void) {
    // The last two arguments are in another order on aarch64, so both get the same pointer.
    pid_t parent_tid = 0, child_tid = 0;
    int flags = CLONE_PARENT_SETTID | CLONE_CHILD_SETTID | SIGCHLD;
    pid_t child = MUST(SYS(clone, flags, NULL, &parent_tid, &child_tid, &child_tid));
    // Under simulation, the IDs in memory are real and the result is virtual. Both name the child.
    if (child == 0) _exit(getpgid(child_tid) == getpgid(0) && child_tid != 0);
    CHECK(parent_tid != 0 && kill(parent_tid, 0) == 0);
    SHOW(reap(child));

    // A child that sends no SIGCHLD is waited for only on request.
    child = MUST(SYS(clone, 0, NULL, NULL, NULL, NULL));
    if (child == 0) sleep_for(SHORT), _exit(0);
    SHOW(waitpid(child, NULL, 0));
    CHECK(waitpid(child, NULL, __WALL) == child);
}

static void test_posix_spawn(void) {
    pid_t child;
    char *argv[] = {"process", "--after-execve", "", NULL};
    MUST(as_errno(posix_spawn(&child, SELF, NULL, NULL, argv, environ)));
    SHOW(reap(child));
    SHOW(as_errno(posix_spawn(&child, "/nonexistent", NULL, NULL, argv, environ)));
    SHOW(wait(NULL));
    SHOW(system("(exit 1) & (exit 2) & wait; exit 3"));
}

static void execute_from_thread(int unused) { (void)unused, execute_self(); }

static void test_execve(void) {
    SHOW(execl("/nonexistent", "process", NULL));
    SHOW(reap(CHILD(execute_self())));
    subject = "with another thread";
    SHOW(reap(CHILD(later(take_byte, new_pipe().reader), sleep_for(2 * SHORT), execute_self())));
}

static void test_execve_from_thread(void) {
    SHOW(reap(CHILD(later(take_byte, new_pipe().reader), later(execute_from_thread, 0), sleep_for(LONG))));
    SHOW(reap(CHILD(later(execute_from_thread, 0), pthread_exit(NULL))));
}

static void test_exit_group(void) {
    SHOW(reap(CHILD(later(take_byte, new_pipe().reader), later(_exit, 3), sleep_for(LONG))));
    SHOW_WAIT(reap(CHILD(later(_exit, 4), pthread_exit(NULL))));
}

static void test_wait4(void) {
    int status = 7;
    struct rusage usage;
    memset(&usage, 0x01, sizeof usage);
    SHOW(wait4(-1, &status, 0, NULL));
    SHOW(wait4(-1, &status, WNOHANG, NULL));
    struct pipe done = new_pipe();
    pid_t child = CHILD(take_byte(done.reader), _exit(3));
    SHOW(wait4(child, &status, WNOHANG, NULL));
    SHOW(status);
    SHOW(wait4(getpid(), &status, 0, NULL));
    SHOW(wait4(BAD_PID, &status, 0, NULL));
    SHOW(wait4(child, &status, WNOWAIT, NULL));
    SHOW_INTERRUPTED(0, wait4(child, &status, 0, NULL));
    SHOW_INTERRUPTED(SA_RESTART, later(put_byte, done.writer), wait4(-1, &status, 0, &usage) == child);
    SHOW(status);
    CHECK(from_timeval(usage.ru_utime) + from_timeval(usage.ru_stime) < SECOND);
    SHOW(wait4(child, &status, 0, NULL));

    child = CHILD(sleep_for(SHORT));
    SHOW(SYS(wait4, child, BAD_ADDRESS, 0, NULL));
    SHOW(wait4(child, &status, 0, NULL));
    child = CHILD(sleep_for(SHORT));
    AWAIT(wait4(child, &status, WNOHANG, NULL) == child);
    SHOW(status);
}

static void test_wait4_process_groups(void) {
    pid_t outside = CHILD(pause());
    MUST(setpgid(outside, outside));
    pid_t inside = CHILD(sleep_for(SHORT));
    CHECK(wait4(0, NULL, 0, NULL) == inside);
    SHOW(wait4(0, NULL, 0, NULL));
    SHOW(wait4(-outside, NULL, WNOHANG, NULL));
    kill(outside, SIGKILL);
    CHECK(wait4(-outside, NULL, 0, NULL) == outside);
}

static void test_wait4_stopped(void) {
    int status;
    pid_t child = CHILD(sleep_for(SHORT), raise(SIGSTOP), pause());
    CHECK(wait4(child, &status, WUNTRACED, NULL) == child);
    SHOW(status);
    SHOW(wait4(child, &status, WUNTRACED | WNOHANG, NULL));
    kill(child, SIGCONT);
    CHECK(wait4(child, &status, WCONTINUED, NULL) == child);
    SHOW(status);
    kill(child, SIGTERM);
    CHECK(wait4(child, &status, WUNTRACED | WCONTINUED, NULL) == child);
    SHOW(status);
}

static void *reap_in_thread(void *child) {
    SHOW(wait4(*(pid_t *)child, NULL, __WNOTHREAD, NULL));
    SHOW(reap(*(pid_t *)child));
    return NULL;
}

static void test_wait4_from_thread(void) {
    pid_t child = CHILD(sleep_for(SHORT), _exit(3));
    join(start_thread(reap_in_thread, &child));
}

static void test_waitid(void) {
    siginfo_t info;
    SHOW(waitid(P_ALL, 0, &info, WEXITED));
    struct pipe done = new_pipe();
    pid_t child = CHILD(take_byte(done.reader), _exit(3));
    memset(&info, 0xff, sizeof info);
    SHOW(waitid(P_PID, child, &info, WEXITED | WNOHANG));
    CHECK(info.si_pid == 0 && info.si_signo == 0);
    SHOW(waitid(P_PID, child, &info, 0));
    SHOW(waitid(P_PID, 0, &info, WEXITED));
    SHOW(SYS(waitid, 99, child, &info, WEXITED, NULL));
    SHOW_INTERRUPTED(0, waitid(P_PID, child, &info, WEXITED));
    SHOW_WAIT(later(put_byte, done.writer), waitid(P_ALL, 0, &info, WEXITED | WNOWAIT));
    CHECK(info.si_pid == child && info.si_uid == getuid() && info.si_signo == SIGCHLD);
    SHOW(info.si_code);
    SHOW(info.si_status);
    SHOW(waitid(P_PGID, getpgrp(), &info, WEXITED));
    CHECK(info.si_pid == child);

    child = CHILD(sleep_for(SHORT), raise(SIGTERM));
    SHOW(SYS(waitid, P_PID, child, NULL, WEXITED | WNOWAIT, NULL));
    SHOW(SYS(waitid, P_PID, child, BAD_ADDRESS, WEXITED | WNOWAIT, NULL));
    SHOW(waitid(P_PGID, 0, &info, WEXITED));
    SHOW(info.si_code);
    SHOW(info.si_status);
}

static void test_waitid_pidfd(void) {
    // P_PIDFD, which glibc has only from 2.36 on.
    const int idtype = 3;
    siginfo_t info;
    struct pipe done = new_pipe();
    pid_t child = CHILD(take_byte(done.reader), _exit(3));
    SHOW(waitid(idtype, MUST(SYS(pidfd_open, child, O_NONBLOCK)), &info, WEXITED));
    SHOW(waitid(idtype, BAD_FD, &info, WEXITED));
    int pidfd = MUST(SYS(pidfd_open, child, 0));
    SHOW_WAIT(later(put_byte, done.writer), waitid(idtype, pidfd, &info, WEXITED));
    CHECK(info.si_pid == child);
    SHOW(info.si_status);
}

// Without zombies, wait blocks until all children have exited, and then fails.
static void test_sigchld_ignored(void) {
    signal(SIGCHLD, SIG_IGN);
    SHOW_WAIT(CHILD(), CHILD(sleep_for(SHORT)), wait(NULL));
    catch_signal(SIGCHLD, SA_NOCLDWAIT | SA_RESTART);
    SHOW_WAIT(CHILD(sleep_for(SHORT)), wait(NULL));
    SHOW(caught[SIGCHLD]);
}

static void test_sigchld_during_wait(void) {
    catch_signal(SIGCHLD, 0);
    pid_t child = CHILD(sleep_for(SHORT));
    CHECK(wait(NULL) == child);
    AWAIT(caught[SIGCHLD]);
    CHECK(caught_info.si_pid == child);
}

static void test_orphan(void) {
    struct pipe done = new_pipe();
    pid_t child = CHILD({
        pid_t parent = getpid();
        CHILD(AWAIT(getppid() != parent); put_byte(done.writer));
    });
    close(done.writer);
    SHOW(reap(child));
    SHOW(wait(NULL));
    SHOW(read(done.reader, &(char){0}, 1));
    SHOW(read(done.reader, &(char){0}, 1));
}

static void *compare_ids(void *pid) {
    CHECK(getpid() == *(pid_t *)pid);
    CHECK(gettid() > 0 && gettid() != getpid());
    CHECK(getpgid(gettid()) == getpgid(0));
    return NULL;
}

static void test_gettid(void) {
    pid_t pid = getpid();
    CHECK(pid > 0 && gettid() == pid);
    CHECK(getppid() != pid);
    join(start_thread(compare_ids, &pid));
    SHOW(reap(CHILD(CHECK(gettid() == getpid() && getpid() != pid))));
}

static void test_setpgid(void) {
    CHECK(getpgid(0) == getpgrp() && getpgid(getpid()) == getpgrp());
    SHOW(getpgid(BAD_PID));
    SHOW(setpgid(0, 0));
    CHECK(getpgrp() == getpid());
    pid_t child = CHILD(pause());
    CHECK(getpgid(child) == getpid());
    SHOW(setpgid(child, 0));
    CHECK(getpgid(child) == child);
    SHOW(setpgid(child, getpid()));
    CHECK(getpgid(child) == getpid());
    SHOW(setpgid(child, -1));
    SHOW(setpgid(child, BAD_PID));
    SHOW(setpgid(BAD_PID, 0));
    kill(child, SIGKILL);
    reap(child);
}

static void test_setsid(void) {
    pid_t session = getsid(0);
    CHECK(getsid(getpid()) == session);
    SHOW(getsid(BAD_PID));
    SHOW(reap(CHILD({
        CHECK(getsid(0) == session);
        CHECK(setsid() == getpid());
        CHECK(getsid(0) == getpid() && getpgrp() == getpid());
        CHECK(getsid(getppid()) == session);
        SHOW(setsid());
        SHOW(setpgid(0, 0));
    })));
}

// Returns the first line of a file whose path has up to two IDs in it.
static const char *read_proc(const char *format, pid_t pid, pid_t tid) {
    static char line[64];
    char path[64];
    snprintf(path, sizeof path, format, pid, tid);
    FILE *file = fopen(path, "r");
    if (!file) return strerror(errno);
    if (!fgets(line, sizeof line, file)) *line = 0;
    fclose(file);
    return line;
}

static void *read_own_name(void *unused) {
    pthread_setname_np(pthread_self(), "thread");
    CHECK(!strcmp(read_proc("/proc/%d/task/%d/comm", getpid(), gettid()), "thread\n"));
    CHECK(!strcmp(read_proc("/proc/self/task/%d/comm", gettid(), 0), "thread\n"));
    return unused;
}

static void test_proc_paths(void) {
    pthread_setname_np(pthread_self(), "child");
    pid_t child = CHILD(pause());
    pthread_setname_np(pthread_self(), "parent");
    CHECK(!strcmp(read_proc("/proc/%d/comm", getpid(), 0), "parent\n"));
    CHECK(!strcmp(read_proc("/proc/%d/comm", child, 0), "child\n"));
    join(start_thread(read_own_name, NULL));

    char path[64], by_pid[PATH_MAX] = "", by_self[PATH_MAX] = "";
    snprintf(path, sizeof path, "/proc/%d/exe", child);
    CHECK(readlink(path, by_pid, PATH_MAX - 1) > 0 && readlink(SELF, by_self, PATH_MAX - 1) > 0);
    CHECK(!strcmp(by_pid, by_self));
    SHOW(access(path, F_OK));
    kill(child, SIGKILL);
    reap(child);
    SHOW(access(path, F_OK));
}

// The number of processors differs between machines, so this shows only relations.
static void test_sched_getaffinity(void) {
    cpu_set_t set, by_pid;
    SHOW(sched_getaffinity(0, sizeof set, &set));
    CHECK(CPU_COUNT(&set) >= 1 && CPU_ISSET(sched_getcpu(), &set));
    SHOW(sched_getaffinity(getpid(), sizeof by_pid, &by_pid));
    CHECK(CPU_EQUAL(&set, &by_pid));
    long size = SYS(sched_getaffinity, 0, sizeof set, &set);
    CHECK(size > 0 && size % sizeof(long) == 0);
    SHOW(SYS(sched_getaffinity, BAD_PID, sizeof set, &set));
    SHOW(SYS(sched_getaffinity, 0, 0, &set));
    SHOW(SYS(sched_getaffinity, 0, sizeof set - 1, &set));
    SHOW(SYS(sched_getaffinity, 0, sizeof set, BAD_ADDRESS));
}

static int processors(void) {
    cpu_set_t set;
    MUST(sched_getaffinity(0, sizeof set, &set));
    return CPU_COUNT(&set);
}

static void test_sched_setaffinity(void) {
    cpu_set_t all, set;
    MUST(sched_getaffinity(0, sizeof all, &all));
    CPU_ZERO(&set);
    SHOW(sched_setaffinity(0, sizeof set, &set));
    int first = 0;
    while (!CPU_ISSET(first, &all)) first++;
    CPU_SET(first, &set);
    SHOW(sched_setaffinity(getpid(), sizeof set, &set));
    SHOW(processors());
    SHOW(reap(CHILD(_exit(processors()))));
    SHOW(sched_setaffinity(0, sizeof all, &all));
    CHECK(processors() == CPU_COUNT(&all));
    SHOW(sched_setaffinity(BAD_PID, sizeof all, &all));
    SHOW(SYS(sched_setaffinity, 0, sizeof all, BAD_ADDRESS));
}

static _Atomic int flag;
static void set_flag(int value) { flag = value; }

static void test_sched_yield(void) {
    SHOW(sched_yield());
    later(set_flag, 1);
    while (!flag) sched_yield();
    SHOW(flag);
}

static void test_calls_with_process_ids(void) {
    struct rlimit limit;
    pid_t child = CHILD(pause());
    SHOW(prlimit(child, RLIMIT_NOFILE, &(struct rlimit){42, 42}, NULL));
    SHOW(prlimit(child, RLIMIT_NOFILE, NULL, &limit));
    SHOW(limit.rlim_cur);
    SHOW(setpriority(PRIO_PROCESS, child, 19));
    SHOW(getpriority(PRIO_PROCESS, child));
    CHECK(sched_getscheduler(child) == sched_getscheduler(0));
    SHOW(sched_getparam(child, &(struct sched_param){0}));
    kill(child, SIGKILL);
    reap(child);
}

int main(int argc, char **argv) {
    static const struct test_case cases[] = {
        CASE(fork), CASE(vfork), CASE(clone), CASE(posix_spawn), CASE(execve), CASE(execve_from_thread),
        CASE(exit_group), CASE(wait4), CASE(wait4_process_groups), CASE(wait4_stopped), CASE(wait4_from_thread),
        CASE(waitid), CASE(waitid_pidfd), CASE(sigchld_ignored), CASE(sigchld_during_wait), CASE(orphan),
        CASE(gettid), CASE(setpgid), CASE(setsid), CASE(proc_paths), CASE(sched_getaffinity),
        CASE(sched_setaffinity), CASE(sched_yield), CASE(calls_with_process_ids),
    };
    if (argc > 2 && strcmp(argv[1], "--after-execve") == 0) return after_execve(argv[2]);
    return run_case(argc > 1 ? argv[1] : NULL, cases, COUNT(cases));
}
