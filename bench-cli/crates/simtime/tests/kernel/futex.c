// Futexes, and what pthreads builds from them.
#include "cases.h"

#include <linux/futex.h>
#include <semaphore.h>

#define ANY FUTEX_BITSET_MATCH_ANY
// Operations with two futexes take a count in place of the time-out.
#define VAL2(count) ((void *)(long)(count))

static uint32_t word, other;

static long futex(void *uaddr, int op, uint32_t val, const void *timeout, void *uaddr2, uint32_t val3) {
    return SYS(futex, uaddr, op, val, timeout, uaddr2, (long)val3);
}

static long wake(uint32_t *uaddr, int count) { return futex(uaddr, FUTEX_WAKE, count, NULL, NULL, 0); }

// Counts the waiters without waking them, by requeueing them to the futex that they are on.
static long waiters(uint32_t *uaddr) { return MUST(futex(uaddr, FUTEX_REQUEUE, 0, VAL2(INT_MAX), uaddr, 0)); }

struct waiter {
    uint32_t *uaddr;
    uint32_t bitset;
};

static void *wait_on_futex(void *pointer) {
    struct waiter *waiter = pointer;
    return (void *)futex(waiter->uaddr, FUTEX_WAIT_BITSET, *waiter->uaddr, NULL, NULL, waiter->bitset);
}

// Starts a thread, and returns once it is queued on the futex.
static pthread_t start_waiter(uint32_t *uaddr, uint32_t bitset) {
    struct waiter waiter = {uaddr, bitset};
    long before = waiters(uaddr);
    pthread_t thread = start_thread(wait_on_futex, &waiter);
    AWAIT(waiters(uaddr) > before);
    return thread;
}

static void wake_one(int op) { AWAIT(futex(&word, op, 1, NULL, NULL, 0) == 1); }

static void test_wait(void) {
    SHOW(futex(&word, FUTEX_WAIT, 1, NULL, NULL, 0));
    SHOW(futex(&word, FUTEX_WAIT, 1, TS(0), NULL, 0));
    SHOW(futex(&word, FUTEX_WAIT, 0, TS(0), NULL, 0));
    SHOW_WAIT(futex(&word, FUTEX_WAIT, 0, TS(SHORT), NULL, 0));
    SHOW_WAIT(futex(&word, FUTEX_WAIT_PRIVATE, 0, TS(SHORT), NULL, 0));
    SHOW_WAIT(later(wake_one, FUTEX_WAKE), futex(&word, FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW_WAIT(later(wake_one, FUTEX_WAKE_PRIVATE), futex(&word, FUTEX_WAIT_PRIVATE, 0, TIMESPEC(LONG_MAX, 0), NULL, 0));

    SHOW(futex(&word, FUTEX_WAIT, 0, TIMESPEC(-1, 0), NULL, 0));
    SHOW(futex(&word, FUTEX_WAIT, 1, TIMESPEC(0, SECOND), NULL, 0));
    SHOW(futex(&word, FUTEX_WAIT, 0, BAD_ADDRESS, NULL, 0));
    SHOW(futex(BAD_ADDRESS, FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW(futex(BAD_ADDRESS, FUTEX_WAIT_PRIVATE, 0, NULL, NULL, 0));
    SHOW(futex((char *)&word + 1, FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW(futex(&word, 99, 0, NULL, NULL, 0));
}

static void test_wait_interrupted(void) {
    SHOW_INTERRUPTED(0, futex(&word, FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW(waiters(&word));
    // Only a wait without a time-out is restarted.
    SHOW_INTERRUPTED(SA_RESTART, futex(&word, FUTEX_WAIT, 0, TS(LONG), NULL, 0));
    SHOW_INTERRUPTED(SA_RESTART, later(wake_one, FUTEX_WAKE), futex(&word, FUTEX_WAIT, 0, NULL, NULL, 0));
}

static void test_wake(void) {
    SHOW(wake(&word, 1));
    pthread_t threads[5];
    for (size_t i = 0; i < COUNT(threads); i++) threads[i] = start_waiter(&word, ANY);
    SHOW(wake(&other, INT_MAX));
    SHOW(futex(&word, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0));
    SHOW(wake(&word, 2));
    // The kernel wakes one waiter before it looks at the count.
    SHOW(wake(&word, 0));
    SHOW(wake(&word, INT_MAX));
    for (size_t i = 0; i < COUNT(threads); i++) SHOW(join(threads[i]));

    SHOW(wake(BAD_ADDRESS, 1));
    SHOW(futex(BAD_ADDRESS, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0));
    SHOW(futex((char *)&word + 1, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0));
    SHOW(futex(&word, FUTEX_WAKE | FUTEX_CLOCK_REALTIME, 1, NULL, NULL, 0));
}

static long private_waiters(uint32_t *uaddr) {
    return MUST(futex(uaddr, FUTEX_REQUEUE_PRIVATE, 0, VAL2(INT_MAX), uaddr, 0));
}

static void *wait_privately(void *uaddr) { return (void *)futex(uaddr, FUTEX_WAIT_PRIVATE, 0, NULL, NULL, 0); }

// The shortcut `wake` answers these calls, from the second on.
static void test_wake_private(void) {
    SHOW(futex(&word, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0));
    pthread_t threads[8];
    for (size_t i = 0; i < COUNT(threads); i++) {
        uint32_t *uaddr = i % 4 == 1 ? &other : &word;
        long before = private_waiters(uaddr);
        threads[i] = start_thread(wait_privately, uaddr);
        AWAIT(private_waiters(uaddr) > before);
    }

    // No other call comes between them.
    int counts[] = {2, 0, -1, INT_MAX, 1};
    long woken[COUNT(counts)];
    for (size_t i = 0; i < COUNT(counts); i++) woken[i] = futex(&word, FUTEX_WAKE_PRIVATE, counts[i], NULL, NULL, 0);
    for (size_t i = 0; i < COUNT(counts); i++) SHOW(woken[i]);
    SHOW(futex(NULL, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0));
    SHOW(wake(&other, 1));
    SHOW(futex(&other, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0));
    SHOW(private_waiters(&other));
    SHOW(futex(&other, FUTEX_WAKE_PRIVATE, 5, NULL, NULL, 0));
    for (size_t i = 0; i < COUNT(threads); i++) SHOW(join(threads[i]));
}

static void test_wait_bitset(void) {
    int realtime = FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME;
    SHOW_WAIT(futex(&word, FUTEX_WAIT_BITSET, 0, TS(now(CLOCK_MONOTONIC) + SHORT), NULL, ANY));
    SHOW_WAIT(futex(&word, realtime, 0, TS(now(CLOCK_REALTIME) + SHORT), NULL, ANY));
    SHOW(futex(&word, FUTEX_WAIT_BITSET, 0, TS(0), NULL, ANY));
    SHOW(futex(&word, realtime, 0, TS(now(CLOCK_MONOTONIC) + LONG), NULL, ANY));
    SHOW(futex(&word, realtime, 1, TS(0), NULL, ANY));
    SHOW(futex(&word, realtime, 0, TIMESPEC(-1, 0), NULL, ANY));
    SHOW(futex(&word, FUTEX_WAIT_BITSET, 0, NULL, NULL, 0));
    SHOW_INTERRUPTED(SA_RESTART, futex(&word, realtime, 0, TIMESPEC(LONG_MAX, 0), NULL, ANY));
}

static void test_wake_bitset(void) {
    pthread_t one = start_waiter(&word, 1), two = start_waiter(&word, 2), three = start_waiter(&word, 3);
    SHOW(futex(&word, FUTEX_WAKE_BITSET, INT_MAX, NULL, NULL, 0));
    SHOW(futex(&word, FUTEX_WAKE_BITSET, INT_MAX, NULL, NULL, 4));
    SHOW(futex(&word, FUTEX_WAKE_BITSET, INT_MAX, NULL, NULL, 2));
    SHOW(join(two) + join(three));
    SHOW(wake(&word, INT_MAX));
    SHOW(join(one));
}

static void test_requeue(void) {
    for (int i = 0; i < 4; i++) start_waiter(&word, ANY);
    SHOW(futex(&word, FUTEX_REQUEUE, 1, VAL2(2), &other, 0));
    SHOW(waiters(&word));
    SHOW(waiters(&other));
    SHOW(futex(&word, FUTEX_REQUEUE, 0, VAL2(0), &other, 0));
    SHOW(futex(&word, FUTEX_REQUEUE, -1, VAL2(1), &other, 0));
    SHOW(futex(&word, FUTEX_REQUEUE, 1, VAL2(-1), &other, 0));
    SHOW(futex(&word, FUTEX_REQUEUE, 1, VAL2(1), BAD_ADDRESS, 0));
    SHOW(wake(&other, INT_MAX));
    SHOW(wake(&word, INT_MAX));
}

static void test_cmp_requeue(void) {
    for (int i = 0; i < 3; i++) start_waiter(&word, ANY);
    SHOW(futex(&word, FUTEX_CMP_REQUEUE, 1, VAL2(INT_MAX), &other, 1));
    SHOW(futex(BAD_ADDRESS, FUTEX_CMP_REQUEUE_PRIVATE, 1, VAL2(INT_MAX), &other, 0));
    SHOW(futex(&word, FUTEX_CMP_REQUEUE, 1, VAL2(INT_MAX), &other, 0));
    SHOW(wake(&word, INT_MAX));
    SHOW(wake(&other, INT_MAX));
}

static long wake_op(uint32_t operation) { return futex(&word, FUTEX_WAKE_OP, 1, VAL2(2), &other, operation); }

static void test_wake_op(void) {
    for (int i = 0; i < 2; i++) start_waiter(&word, ANY);
    for (int i = 0; i < 7; i++) start_waiter(&other, ANY);
    SHOW(wake_op(FUTEX_OP(FUTEX_OP_SET, 5, FUTEX_OP_CMP_NE, 0)));
    SHOW(other);
    SHOW(wake_op(FUTEX_OP(FUTEX_OP_ADD, -7, FUTEX_OP_CMP_EQ, 5)));
    SHOW(other);
    SHOW(wake_op(FUTEX_OP(FUTEX_OP_ANDN, 6, FUTEX_OP_CMP_LT, -1)));
    SHOW(other);
    SHOW(wake_op(FUTEX_OP(FUTEX_OP_XOR, -1, FUTEX_OP_CMP_GT, 0)));
    SHOW(other);
    SHOW(wake_op(FUTEX_OP((uint32_t)(FUTEX_OP_OR | FUTEX_OP_OPARG_SHIFT), 4, FUTEX_OP_CMP_LE, 7)));
    SHOW(other);
    SHOW(wake_op(FUTEX_OP(FUTEX_OP_SET, 0, FUTEX_OP_CMP_GE, 23)));
    SHOW(wake_op(FUTEX_OP(7, 0, FUTEX_OP_CMP_EQ, 0)));
    SHOW(wake_op(FUTEX_OP(FUTEX_OP_SET, 0, 7, 0)));
    SHOW(futex(&word, FUTEX_WAKE_OP_PRIVATE, 1, VAL2(1), BAD_ADDRESS, 0));
}

static void *contend_for_pi_futex(void *unused) {
    SHOW(futex(&word, FUTEX_TRYLOCK_PI, 0, NULL, NULL, 0));
    SHOW(futex(&word, FUTEX_UNLOCK_PI, 0, NULL, NULL, 0));
    SHOW_WAIT(futex(&word, FUTEX_LOCK_PI, 0, TS(now(CLOCK_REALTIME) + SHORT), NULL, 0));
    SHOW(futex(&word, FUTEX_LOCK_PI, 0, TIMESPEC(0, SECOND), NULL, 0));
    return unused;
}

// The ID that the kernel writes to memory. Under simulation, gettid returns a virtual one.
static pid_t kernel_tid(void) {
    char target[64] = "";
    MUST(readlink("/proc/thread-self", target, sizeof target - 1));
    return atoi(strrchr(target, '/') + 1);
}

static void *take_pi_futex(void *unused) {
    SHOW(futex(&word, FUTEX_LOCK_PI, 0, NULL, NULL, 0));
    CHECK((pid_t)(word & FUTEX_TID_MASK) == kernel_tid());
    SHOW(futex(&word, FUTEX_UNLOCK_PI, 0, NULL, NULL, 0));
    return unused;
}

static void test_lock_pi(void) {
    SHOW(futex(&word, FUTEX_UNLOCK_PI, 0, NULL, NULL, 0));
    SHOW(futex(&word, FUTEX_LOCK_PI, 0, NULL, NULL, 0));
    CHECK((pid_t)word == kernel_tid());
    SHOW(futex(&word, FUTEX_LOCK_PI, 0, NULL, NULL, 0));
    pthread_t thread = start_thread(take_pi_futex, NULL);
    AWAIT(__atomic_load_n(&word, __ATOMIC_SEQ_CST) & FUTEX_WAITERS);
    MUST(futex(&word, FUTEX_UNLOCK_PI, 0, NULL, NULL, 0));
    join(thread);
    SHOW(word);
    SHOW(futex(&word, FUTEX_TRYLOCK_PI, 0, NULL, NULL, 0));
    join(start_thread(contend_for_pi_futex, NULL));
    SHOW(futex(&word, FUTEX_UNLOCK_PI, 0, NULL, NULL, 0));
    word = BAD_PID;
    SHOW(futex(&word, FUTEX_LOCK_PI, 0, NULL, NULL, 0));
}

static pthread_mutex_t *new_mutex(int protocol, int robustness, int sharing) {
    pthread_mutexattr_t attributes;
    pthread_mutexattr_init(&attributes);
    pthread_mutexattr_setprotocol(&attributes, protocol);
    pthread_mutexattr_setrobust(&attributes, robustness);
    pthread_mutexattr_setpshared(&attributes, sharing);
    pthread_mutex_t *mutex = shared_memory();
    MUST(as_errno(pthread_mutex_init(mutex, &attributes)));
    return mutex;
}

static int counter;

static void *increment_slowly(void *mutex) {
    for (int i = 0; i < 3; i++) {
        MUST(as_errno(pthread_mutex_lock(mutex)));
        int value = counter;
        sleep_for(MS);
        counter = value + 1;
        MUST(as_errno(pthread_mutex_unlock(mutex)));
    }
    return NULL;
}

static void *time_out_on_mutex(void *mutex) {
    SHOW(as_errno(pthread_mutex_trylock(mutex)));
    SHOW_WAIT(as_errno(pthread_mutex_timedlock(mutex, TS(now(CLOCK_REALTIME) + SHORT))));
    SHOW_WAIT(as_errno(pthread_mutex_clocklock(mutex, CLOCK_MONOTONIC, TS(now(CLOCK_MONOTONIC) + SHORT))));
    return NULL;
}

static void show_mutex(int protocol) {
    pthread_mutex_t *mutex = new_mutex(protocol, PTHREAD_MUTEX_STALLED, PTHREAD_PROCESS_PRIVATE);
    pthread_t first = start_thread(increment_slowly, mutex), second = start_thread(increment_slowly, mutex);
    SHOW_INTERRUPTED(0, increment_slowly(mutex));
    join(first), join(second);
    SHOW(counter);
    pthread_mutex_lock(mutex);
    join(start_thread(time_out_on_mutex, mutex));
    SHOW(as_errno(pthread_mutex_unlock(mutex)));
}

static void test_mutex(void) { show_mutex(PTHREAD_PRIO_NONE); }
static void test_pi_mutex(void) { show_mutex(PTHREAD_PRIO_INHERIT); }

static struct pipe locked;

static void *abandon_mutex(void *mutex) {
    pthread_mutex_lock(mutex);
    put_byte(locked.writer);
    sleep_for(SHORT);
    return NULL;
}

static void recover_mutex(pthread_mutex_t *mutex) {
    take_byte(locked.reader);
    SHOW(as_errno(pthread_mutex_lock(mutex)));
    SHOW(as_errno(pthread_mutex_consistent(mutex)));
    SHOW(as_errno(pthread_mutex_unlock(mutex)));
}

static void show_robust_mutex(int protocol) {
    locked = new_pipe();
    pthread_mutex_t *mutex = new_mutex(protocol, PTHREAD_MUTEX_ROBUST, PTHREAD_PROCESS_SHARED);
    subject = "thread exits";
    pthread_t thread = start_thread(abandon_mutex, mutex);
    recover_mutex(mutex);
    join(thread);
    subject = "process is killed";
    pid_t child = CHILD(abandon_mutex(mutex), raise(SIGKILL));
    recover_mutex(mutex);
    SHOW(reap(child));
    subject = "no waiter";
    SHOW(reap(CHILD(abandon_mutex(mutex))));
    recover_mutex(mutex);
}

static void test_robust_mutex(void) { show_robust_mutex(PTHREAD_PRIO_NONE); }
static void test_robust_pi_mutex(void) { show_robust_mutex(PTHREAD_PRIO_INHERIT); }

static uint32_t *map_page(int fd, off_t offset) {
    return (uint32_t *)MUST(mmap(NULL, getpagesize(), PROT_READ | PROT_WRITE, MAP_SHARED, fd, offset));
}

static void test_shared_file(void) {
    int fd = new_file(), page = getpagesize();
    MUST(ftruncate(fd, 2 * page));
    uint32_t *first = map_page(fd, 0), *second = map_page(fd, page);
    // The child maps the second page again, at another address.
    pid_t child = CHILD(_exit(futex(map_page(fd, page) + 1, FUTEX_WAIT, 0, NULL, NULL, 0)));
    AWAIT(waiters(second + 1) == 1);
    SHOW(wake(first + 1, 1));
    SHOW(wake(second, 1));
    SHOW(futex(second + 1, FUTEX_WAKE_PRIVATE, 1, NULL, NULL, 0));
    SHOW(wake(second + 1, 1));
    SHOW(reap(child));
}

static void test_shared_anonymous(void) {
    uint32_t *shared = shared_memory(), *unrelated = shared_memory();
    pid_t child = CHILD(start_waiter(&word, ANY), _exit(futex(shared, FUTEX_WAIT, 0, NULL, NULL, 0)));
    AWAIT(waiters(shared) == 1);
    // The same address in private memory is another futex.
    SHOW(wake(&word, 1));
    SHOW(wake(unrelated, 1));
    SHOW(wake(shared, 1));
    SHOW(reap(child));

    child = CHILD(futex(shared, FUTEX_WAIT, 0, NULL, NULL, 0));
    AWAIT(waiters(shared) == 1);
    kill(child, SIGKILL);
    SHOW(reap(child));
    SHOW(wake(shared, 1));
}

static void test_semaphore(void) {
    sem_t *semaphore = shared_memory();
    MUST(sem_init(semaphore, 1, 0));
    SHOW_WAIT(sem_timedwait(semaphore, TS(now(CLOCK_REALTIME) + SHORT)));
    SHOW_INTERRUPTED(0, sem_wait(semaphore));
    SHOW_WAIT(CHILD(sleep_for(SHORT), sem_post(semaphore)), sem_wait(semaphore));
    MUST(wait(NULL));
}

static void *return_after_byte(void *fd) {
    take_byte(*(int *)fd);
    return (void *)42;
}

static void test_pthread_join(void) {
    struct pipe done = new_pipe();
    pthread_t thread = start_thread(return_after_byte, &done.reader);
    SHOW(as_errno(pthread_tryjoin_np(thread, NULL)));
    SHOW_WAIT(as_errno(pthread_timedjoin_np(thread, NULL, TS(now(CLOCK_REALTIME) + SHORT))));
    SHOW_WAIT(later(put_byte, done.writer), join(thread));
}

static void *outlive(void *main_thread) {
    SHOW(join((pthread_t)main_thread));
    SHOW_WAIT(later(wake_one, FUTEX_WAKE), futex(&word, FUTEX_WAIT, 0, NULL, NULL, 0));
    SHOW_INTERRUPTED(0, pause());
    return NULL;
}

static void test_pthread_exit_in_main(void) {
    start_thread(outlive, (void *)pthread_self());
    sleep_for(SHORT);
    pthread_exit((void *)42);
}

int main(int argc, char **argv) {
    static const struct test_case cases[] = {
        CASE(wait), CASE(wait_interrupted), CASE(wake), CASE(wait_bitset), CASE(wake_bitset), CASE(requeue),
        CASE(cmp_requeue), CASE(wake_op), CASE(lock_pi), CASE(mutex), CASE(pi_mutex), CASE(robust_mutex),
        CASE(robust_pi_mutex), CASE(shared_file), CASE(shared_anonymous), CASE(semaphore), CASE(pthread_join),
        CASE(pthread_exit_in_main), CASE(wake_private),
    };
    return run_case(argc > 1 ? argv[1] : NULL, cases, COUNT(cases));
}
