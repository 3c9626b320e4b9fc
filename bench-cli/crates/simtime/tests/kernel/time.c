// Clocks and sleeping.
#include "cases.h"

#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/times.h>
#include <sys/timex.h>

#define CLOCK(id) {#id, id}
static const struct {
    const char *name;
    clockid_t id;
} clocks[] = {
    CLOCK(CLOCK_REALTIME),        CLOCK(CLOCK_MONOTONIC),          CLOCK(CLOCK_BOOTTIME),
    CLOCK(CLOCK_TAI),             CLOCK(CLOCK_MONOTONIC_RAW),      CLOCK(CLOCK_MONOTONIC_COARSE),
    CLOCK(CLOCK_REALTIME_COARSE), CLOCK(CLOCK_PROCESS_CPUTIME_ID), CLOCK(CLOCK_THREAD_CPUTIME_ID),
};
// The first clocks of the list support clock_nanosleep.
#define SLEEP_CLOCKS 4
// The first clocks of the list advance during sleep.
#define WALL_CLOCKS 7

// Long enough that a process uses much less CPU time for it.
#define NAP (200 * MS)

static long now_by_syscall(clockid_t clock) {
    struct timespec time;
    MUST(SYS(clock_gettime, clock, &time));
    return from_timespec(time);
}

static void test_clock_gettime(void) {
    struct timespec time;
    for (size_t i = 0; i < COUNT(clocks); i++) {
        subject = clocks[i].name;
        clockid_t clock = clocks[i].id;
        SHOW(clock_gettime(clock, &time));
        CHECK(time.tv_sec >= 0 && time.tv_nsec >= 0 && time.tv_nsec < SECOND);
        long before = now(clock), by_syscall = now_by_syscall(clock), after = now(clock);
        CHECK(before <= by_syscall && by_syscall <= after);
        SHOW(SYS(clock_gettime, clock, BAD_ADDRESS));
        SHOW(SYS(clock_gettime, clock, NULL));
    }
    subject = "";
    SHOW(clock_gettime(BAD_CLOCK, &time));
    SHOW(clock_gettime(10, &time));
    SHOW(clock_gettime(-1, &time));
    SHOW(SYS(clock_gettime, BAD_CLOCK, BAD_ADDRESS));
}

static bool is_near(long time, clockid_t clock) { return labs(now(clock) - time) < LONG; }

static void test_related_clocks(void) {
    CHECK(now(CLOCK_REALTIME) > 1500000000 * SECOND);
    CHECK(now(CLOCK_MONOTONIC) < 1500000000 * SECOND);
    CHECK(is_near(now(CLOCK_REALTIME_COARSE), CLOCK_REALTIME));
    CHECK(is_near(now(CLOCK_MONOTONIC_COARSE), CLOCK_MONOTONIC));
    CHECK(is_near(now(CLOCK_TAI), CLOCK_REALTIME));
    long monotonic = now(CLOCK_MONOTONIC);
    CHECK(monotonic <= now(CLOCK_BOOTTIME));
    // These two exist only on a machine with a real-time clock.
    struct timespec time;
    CHECK(clock_gettime(CLOCK_REALTIME_ALARM, &time) ? errno == EINVAL : is_near(from_timespec(time), CLOCK_REALTIME));
    CHECK(clock_gettime(CLOCK_BOOTTIME_ALARM, &time) ? errno == EINVAL : is_near(from_timespec(time), CLOCK_BOOTTIME));
}

static void test_clocks_during_sleep(void) {
    long before[COUNT(clocks)];
    for (size_t i = 0; i < COUNT(clocks); i++) before[i] = now(clocks[i].id);
    clock_t used = clock();
    sleep_for(NAP);
    for (size_t i = 0; i < COUNT(clocks); i++) {
        subject = clocks[i].name;
        long elapsed = now(clocks[i].id) - before[i];
        if (i < WALL_CLOCKS) CHECK(elapsed > NAP / 2 && elapsed < LONG);
        else CHECK(elapsed >= 0 && elapsed < NAP / 2);
    }
    subject = "";
    CHECK((clock() - used) * (SECOND / CLOCKS_PER_SEC) < NAP / 2);
}

static void test_clocks_during_busy_wait(void) {
    clockid_t ids[] = {CLOCK_MONOTONIC, CLOCK_PROCESS_CPUTIME_ID, CLOCK_THREAD_CPUTIME_ID};
    for (size_t i = 0; i < COUNT(ids); i++) {
        long end = now(ids[i]) + MS;
        while (now(ids[i]) < end) {}
        CHECK(now(ids[i]) >= end);
    }
}

static void test_clock_getcpuclockid(void) {
    clockid_t clock;
    struct timespec time;
    SHOW(as_errno(clock_getcpuclockid(0, &clock)));
    SHOW(clock_gettime(clock, &time));
    SHOW(as_errno(clock_getcpuclockid(getpid(), &clock)));
    long before = now(CLOCK_PROCESS_CPUTIME_ID), by_id = now(clock), after = now(CLOCK_PROCESS_CPUTIME_ID);
    CHECK(before <= by_id && by_id <= after);
    SHOW(as_errno(clock_getcpuclockid(BAD_PID, &clock)));

    pid_t child = CHILD(pause());
    SHOW(as_errno(clock_getcpuclockid(child, &clock)));
    sleep_for(NAP);
    CHECK(now(clock) < NAP / 2);
    kill(child, SIGKILL);
    reap(child);
    SHOW(clock_gettime(clock, &time));
    SHOW(clock_getres(clock, &time));
}

static void *wait_for_byte(void *fd) {
    take_byte(*(int *)fd);
    return NULL;
}

static void test_pthread_getcpuclockid(void) {
    clockid_t clock;
    SHOW(as_errno(pthread_getcpuclockid(pthread_self(), &clock)));
    long before = now(CLOCK_THREAD_CPUTIME_ID), by_id = now(clock), after = now(CLOCK_THREAD_CPUTIME_ID);
    CHECK(before <= by_id && by_id <= after);
    CHECK(after <= now(CLOCK_PROCESS_CPUTIME_ID));

    struct pipe done = new_pipe();
    pthread_t thread = start_thread(wait_for_byte, &done.reader);
    SHOW(as_errno(pthread_getcpuclockid(thread, &clock)));
    sleep_for(NAP);
    CHECK(now(clock) < NAP / 2);
    put_byte(done.writer);
    join(thread);
}

static void test_clock_getres(void) {
    struct timespec res, by_syscall;
    for (size_t i = 0; i < COUNT(clocks); i++) {
        subject = clocks[i].name;
        SHOW(clock_getres(clocks[i].id, &res));
        SHOW(SYS(clock_getres, clocks[i].id, &by_syscall));
        // The resolution depends on the kernel's configuration.
        CHECK(from_timespec(res) > 0 && from_timespec(res) <= 10 * MS);
        CHECK(from_timespec(res) == from_timespec(by_syscall));
        SHOW(clock_getres(clocks[i].id, NULL));
        SHOW(SYS(clock_getres, clocks[i].id, BAD_ADDRESS));
    }
    subject = "";
    SHOW(clock_getres(BAD_CLOCK, &res));
    SHOW(clock_getres(BAD_CLOCK, NULL));
}

static void test_gettimeofday(void) {
    struct timeval tv, by_syscall;
    struct timezone tz = {12345, 12345};
    long before = now(CLOCK_REALTIME) / 1000 * 1000;
    SHOW(gettimeofday(&tv, NULL));
    SHOW(SYS(gettimeofday, &by_syscall, NULL));
    CHECK(before <= from_timeval(tv) && from_timeval(tv) <= from_timeval(by_syscall));
    CHECK(from_timeval(by_syscall) <= now(CLOCK_REALTIME));
    CHECK(tv.tv_usec >= 0 && tv.tv_usec < 1000000);
    SHOW(gettimeofday(&tv, &tz));
    CHECK(tz.tz_minuteswest != 12345 && tz.tz_dsttime != 12345);
    tz = (struct timezone){12345, 12345};
    SHOW(SYS(gettimeofday, NULL, &tz));
    CHECK(tz.tz_minuteswest != 12345 && tz.tz_dsttime != 12345);
    SHOW(SYS(gettimeofday, NULL, NULL));
    SHOW(SYS(gettimeofday, BAD_ADDRESS, NULL));
    SHOW(SYS(gettimeofday, &tv, BAD_ADDRESS));
}

static void test_time(void) {
    time_t before = now(CLOCK_REALTIME_COARSE) / SECOND, stored = 0, returned = time(&stored);
    CHECK(returned == stored);
    CHECK(before <= returned && returned <= now(CLOCK_REALTIME) / SECOND);
    CHECK(time(NULL) >= returned);
#ifdef SYS_time
    returned = SYS(time, &stored);
    CHECK(returned == stored);
    CHECK(before <= returned && returned <= now(CLOCK_REALTIME) / SECOND);
    CHECK(SYS(time, NULL) >= returned);
    SHOW(SYS(time, BAD_ADDRESS));
#endif
}

static void test_times(void) {
    long tick = SECOND / sysconf(_SC_CLK_TCK);
    struct tms usage;
    memset(&usage, 0x55, sizeof usage);
    clock_t before = times(&usage), used = usage.tms_utime + usage.tms_stime;
    CHECK(usage.tms_cutime == 0 && usage.tms_cstime == 0);
    reap(CHILD(sleep_for(NAP)));
    long elapsed = (times(&usage) - before) * tick;
    CHECK(elapsed > NAP / 2 && elapsed < LONG);
    CHECK((usage.tms_utime + usage.tms_stime - used) * tick < NAP / 2);
    CHECK((usage.tms_cutime + usage.tms_cstime) * tick < NAP / 2);
    CHECK(SYS(times, NULL) > before);
    SHOW(SYS(times, BAD_ADDRESS));
}

static long cpu_time(int who) {
    struct rusage usage;
    memset(&usage, 0x01, sizeof usage);
    MUST(getrusage(who, &usage));
    return from_timeval(usage.ru_utime) + from_timeval(usage.ru_stime);
}

static void test_getrusage(void) {
    SHOW(cpu_time(RUSAGE_CHILDREN));
    long before = cpu_time(RUSAGE_SELF);
    reap(CHILD(sleep_for(NAP)));
    CHECK(cpu_time(RUSAGE_SELF) >= before);
    CHECK(cpu_time(RUSAGE_SELF) - before < NAP / 2);
    CHECK(cpu_time(RUSAGE_THREAD) - before < NAP / 2);
    CHECK(cpu_time(RUSAGE_CHILDREN) < NAP / 2);
    struct rusage usage;
    SHOW(getrusage(RUSAGE_SELF, &usage));
    CHECK(usage.ru_maxrss > 0);
    SHOW(SYS(getrusage, 99, &usage));
    SHOW(SYS(getrusage, RUSAGE_SELF, BAD_ADDRESS));
}

static void test_sysinfo(void) {
    struct sysinfo info;
    long before = now(CLOCK_BOOTTIME) / SECOND;
    SHOW(sysinfo(&info));
    CHECK(before <= info.uptime && info.uptime <= now(CLOCK_BOOTTIME) / SECOND + 1);
    CHECK(info.totalram > 0 && info.mem_unit > 0);
    SHOW(SYS(sysinfo, BAD_ADDRESS));
}

static void test_nanosleep(void) {
    struct timespec rem = {7, 7};
    SHOW_WAIT(SYS(nanosleep, TS(SHORT), &rem));
    CHECK(rem.tv_sec == 7 && rem.tv_nsec == 7);
    SHOW_WAIT(SYS(nanosleep, TS(SHORT), BAD_ADDRESS));
    SHOW(SYS(nanosleep, TS(0), NULL));
    SHOW(SYS(nanosleep, TS(1), NULL));
    SHOW(SYS(nanosleep, TIMESPEC(-1, 0), NULL));
    SHOW(SYS(nanosleep, TIMESPEC(0, -1), NULL));
    SHOW(SYS(nanosleep, TIMESPEC(0, SECOND), NULL));
    SHOW(SYS(nanosleep, NULL, NULL));
    SHOW(SYS(nanosleep, BAD_ADDRESS, NULL));
}

static void test_nanosleep_interrupted(void) {
    struct timespec rem = {0};
    SHOW_INTERRUPTED(0, SYS(nanosleep, TS(LONG), &rem));
    SHOW(rounded(from_timespec(rem)));
    SHOW_INTERRUPTED(SA_RESTART, SYS(nanosleep, TS(LONG), NULL));
    SHOW_INTERRUPTED(0, SYS(nanosleep, TS(LONG), BAD_ADDRESS));
    SHOW_INTERRUPTED(0, SYS(nanosleep, TIMESPEC(LONG_MAX, SECOND - 1), &rem));
    CHECK(rem.tv_sec > INT_MAX);

    // A sleep that is resumed with the remaining time ends, and not early.
    long began = now(CLOCK_MONOTONIC);
    rem = to_timespec(2 * SHORT);
    SHOW_INTERRUPTED(0, TEMP_FAILURE_RETRY(SYS(nanosleep, &rem, &rem)));
    CHECK(now(CLOCK_MONOTONIC) - began >= 2 * SHORT);
}

static void test_clock_nanosleep(void) {
    for (size_t i = 0; i < SLEEP_CLOCKS; i++) {
        subject = clocks[i].name;
        clockid_t clock = clocks[i].id;
        SHOW_WAIT(SYS(clock_nanosleep, clock, 0, TS(SHORT), NULL));
        SHOW_WAIT(SYS(clock_nanosleep, clock, TIMER_ABSTIME, TS(now(clock) + SHORT), NULL));
        SHOW(SYS(clock_nanosleep, clock, TIMER_ABSTIME, TS(now(clock) - 1), NULL));
        SHOW(SYS(clock_nanosleep, clock, TIMER_ABSTIME, TS(0), NULL));
        SHOW(SYS(clock_nanosleep, clock, TIMER_ABSTIME, TIMESPEC(-1, 0), NULL));
        SHOW(SYS(clock_nanosleep, clock, 0, TIMESPEC(0, SECOND), NULL));
        SHOW(SYS(clock_nanosleep, clock, 0, BAD_ADDRESS, NULL));
    }
    subject = "";
    SHOW(SYS(clock_nanosleep, CLOCK_MONOTONIC_RAW, 0, TS(1), NULL));
    SHOW(SYS(clock_nanosleep, CLOCK_MONOTONIC_COARSE, 0, TS(1), NULL));
    SHOW(SYS(clock_nanosleep, CLOCK_REALTIME_COARSE, 0, TS(1), NULL));
    SHOW(SYS(clock_nanosleep, CLOCK_THREAD_CPUTIME_ID, 0, TS(1), NULL));
    SHOW(SYS(clock_nanosleep, BAD_CLOCK, 0, TS(1), NULL));
    SHOW(SYS(clock_nanosleep, BAD_CLOCK, 0, BAD_ADDRESS, NULL));
}

static void test_clock_nanosleep_interrupted(void) {
    struct timespec rem = {0};
    SHOW_INTERRUPTED(SA_RESTART, SYS(clock_nanosleep, CLOCK_MONOTONIC, 0, TS(LONG), &rem));
    SHOW(rounded(from_timespec(rem)));
    rem = (struct timespec){7, 7};
    SHOW_INTERRUPTED(0, SYS(clock_nanosleep, CLOCK_REALTIME, TIMER_ABSTIME, TS(now(CLOCK_REALTIME) + LONG), &rem));
    CHECK(rem.tv_sec == 7 && rem.tv_nsec == 7);
    SHOW_INTERRUPTED(0, SYS(clock_nanosleep, CLOCK_MONOTONIC, TIMER_ABSTIME, TIMESPEC(LONG_MAX, 0), NULL));
}

// Passes the time back and forth, reading the clock often in between. Returns how often the clock stepped back.
static long exchange_times(int reader, int writer) {
    long steps_back = 0;
    for (int round = 0; round < 20; round++) {
        long last;
        MUST(read(reader, &last, sizeof last));
        for (int i = 0; i < 200; i++) {
            long time = i % 50 == 49 ? now_by_syscall(CLOCK_MONOTONIC) : now(CLOCK_MONOTONIC);
            steps_back += time < last;
            last = time;
        }
        if (round % 4 == 0) sleep_for(1);
        MUST(write(writer, &last, sizeof last));
    }
    return steps_back;
}

static struct pipe there, back;

static void *answer_times(void *unused) {
    (void)unused;
    return (void *)exchange_times(there.reader, back.writer);
}

static void test_monotonicity(void) {
    there = new_pipe(), back = new_pipe();
    MUST(write(back.writer, &(long){0}, sizeof(long)));
    pthread_t thread = start_thread(answer_times, NULL);
    SHOW(exchange_times(back.reader, there.writer));
    SHOW(join(thread));
    pid_t child = CHILD(_exit(answer_times(NULL) != NULL));
    SHOW(exchange_times(back.reader, there.writer));
    SHOW(reap(child));
}

// Allows for file systems that store whole seconds.
static bool is_since(long seconds, long before) {
    return before / SECOND - 1 <= seconds && seconds <= now(CLOCK_REALTIME) / SECOND;
}

static void test_file_times(void) {
    long before = now(CLOCK_REALTIME_COARSE);
    int fd = new_file();
    put_byte(fd);
    struct stat status;
    SHOW(fstat(fd, &status));
    CHECK(is_since(status.st_mtime, before));
    CHECK(is_since(status.st_ctime, before));
    struct statx extended;
    SHOW(statx(fd, "", AT_EMPTY_PATH, STATX_MTIME, &extended));
    CHECK(is_since(extended.stx_mtime.tv_sec, before));

    SHOW(futimens(fd, (struct timespec[]){{1000, 0}, {2000, 0}}));
    MUST(fstat(fd, &status));
    SHOW(status.st_mtime);
    SHOW(futimens(fd, NULL));
    MUST(fstat(fd, &status));
    CHECK(is_since(status.st_mtime, before));
}

// Without this, root would set the clock of the machine that runs the tests.
static void drop_cap_sys_time(void) {
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct data[_LINUX_CAPABILITY_U32S_3] = {{0}};
    MUST(SYS(capset, &header, data));
    memset(data, 0xff, sizeof data);
    MUST(SYS(capget, &header, data));
    struct __user_cap_data_struct *sets = &data[CAP_TO_INDEX(CAP_SYS_TIME)];
    if ((sets->effective | sets->permitted) & CAP_TO_MASK(CAP_SYS_TIME)) abort();
}

// As a second precaution, the only time that these cases try to set is the current one.
static void test_clock_settime(void) {
    drop_cap_sys_time();
    for (size_t i = 0; i < COUNT(clocks); i++) {
        subject = clocks[i].name;
        SHOW(SYS(clock_settime, clocks[i].id, TS(now(clocks[i].id))));
    }
    subject = "";
    SHOW(SYS(clock_settime, BAD_CLOCK, TS(now(CLOCK_REALTIME))));
    SHOW(SYS(clock_settime, CLOCK_REALTIME, TIMESPEC(time(NULL), SECOND)));
    SHOW(SYS(clock_settime, CLOCK_REALTIME, TIMESPEC(time(NULL), -1)));
    SHOW(SYS(clock_settime, CLOCK_REALTIME, BAD_ADDRESS));
}

static void test_settimeofday(void) {
    drop_cap_sys_time();
    SHOW(SYS(settimeofday, TV(now(CLOCK_REALTIME)), NULL));
    SHOW(SYS(settimeofday, TIMEVAL(time(NULL), -1), NULL));
    SHOW(SYS(settimeofday, NULL, NULL));
    SHOW(SYS(settimeofday, BAD_ADDRESS, NULL));
}

static void test_adjtimex(void) {
    drop_cap_sys_time();
    SHOW(SYS(adjtimex, &(struct timex){.modes = ADJ_SETOFFSET}));
    SHOW(SYS(adjtimex, BAD_ADDRESS));
    SHOW(SYS(clock_adjtime, CLOCK_REALTIME, &(struct timex){.modes = ADJ_SETOFFSET}));
    SHOW(SYS(clock_adjtime, CLOCK_MONOTONIC, &(struct timex){.modes = ADJ_SETOFFSET}));
    SHOW(SYS(clock_adjtime, BAD_CLOCK, &(struct timex){.modes = ADJ_SETOFFSET}));
}

static void test_adjtimex_reads(void) {
    drop_cap_sys_time();
    struct timex buf = {0};
    CHECK(SYS(adjtimex, &buf) >= 0);
    CHECK(is_near(buf.time.tv_sec * SECOND, CLOCK_REALTIME));
    buf = (struct timex){0};
    CHECK(SYS(clock_adjtime, CLOCK_REALTIME, &buf) >= 0);
    CHECK(is_near(buf.time.tv_sec * SECOND, CLOCK_REALTIME));
}

#ifdef __aarch64__
#define READ_REGISTER(name) ({ long value_; __asm__ volatile("isb; mrs %0, " name : "=r"(value_)); value_; })

// Checks that the counter runs during sleep, at the frequency that the processor states.
static void check_counter(void) {
    long began = now(CLOCK_MONOTONIC), first = READ_REGISTER("cntvct_el0");
    sleep_for(SHORT);
    long counted = (READ_REGISTER("cntvct_el0") - first) * 1e9 / READ_REGISTER("cntfrq_el0");
    CHECK(counted > SHORT * 9 / 10 && counted < (now(CLOCK_MONOTONIC) - began) * 11 / 10);
}
#else
// Checks that the time stamp counter runs during sleep, at between 0.1 and 20 GHz.
static void check_counter(void) {
    unsigned processor;
    long began = now(CLOCK_MONOTONIC);
    long first = __builtin_ia32_rdtsc();
    sleep_for(SHORT);
    long second = __builtin_ia32_rdtscp(&processor), third = __builtin_ia32_rdtsc();
    long elapsed = now(CLOCK_MONOTONIC) - began;
    CHECK(second - first > SHORT / 10 && second - first < elapsed * 20);
    CHECK(third >= second);
}
#endif

static void test_counter(void) {
    check_counter();
    subject = "child";
    SHOW(reap(CHILD(check_counter())));
}

// A trapped read raises SIGSEGV, and the kernel resets that signal's action if it is blocked or ignored.
static void test_counter_and_sigsegv(void) {
    struct sigaction action;
    subject = "caught";
    catch_signal(SIGSEGV, 0);
    check_counter();
    subject = "blocked";
    block(SIGSEGV);
    check_counter();
    CHECK(is_blocked(SIGSEGV) && !is_pending(SIGSEGV));
    sigaction(SIGSEGV, NULL, &action);
    CHECK(action.sa_sigaction == record_signal);
    SHOW(caught[SIGSEGV]);
    subject = "ignored";
    unblock(SIGSEGV);
    signal(SIGSEGV, SIG_IGN);
    check_counter();
    sigaction(SIGSEGV, NULL, &action);
    CHECK(action.sa_handler == SIG_IGN);
}

int main(int argc, char **argv) {
    static const struct test_case cases[] = {
        CASE(clock_gettime), CASE(related_clocks), CASE(clocks_during_sleep), CASE(clocks_during_busy_wait),
        CASE(clock_getcpuclockid), CASE(pthread_getcpuclockid), CASE(clock_getres), CASE(gettimeofday),
        CASE(time), CASE(times), CASE(getrusage), CASE(sysinfo), CASE(nanosleep), CASE(nanosleep_interrupted),
        CASE(clock_nanosleep), CASE(clock_nanosleep_interrupted), CASE(monotonicity), CASE(file_times),
        CASE(clock_settime), CASE(settimeofday), CASE(adjtimex), CASE(adjtimex_reads),
        CASE(counter), CASE(counter_and_sigsegv),
    };
    return run_case(argc > 1 ? argv[1] : NULL, cases, COUNT(cases));
}
