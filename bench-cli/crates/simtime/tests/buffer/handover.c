// Threads that hand work to each other through futexes. For each line of input, the output shows the order in which
// they ran, and the clock.
#define _GNU_SOURCE
#include <linux/futex.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define THREADS 6

static atomic_uint queues[2], work;

static long wake(atomic_uint *queue, int count) {
    (*queue)++;
    return syscall(SYS_futex, queue, FUTEX_WAKE_PRIVATE, count, NULL, NULL, 0);
}

static void *serve(void *argument) {
    long id = (long)argument;
    for (;;) {
        atomic_uint *queue = &queues[id % 2];
        struct timespec timeout = {0, 7000000}, now;
        syscall(SYS_futex, queue, FUTEX_WAIT_PRIVATE, *queue, id == 0 ? &timeout : NULL, NULL, 0);
        if (work == 0) continue;
        unsigned left = --work;
        long woken = wake(&queues[left % 2], left % 3) + wake(&queues[(id + 1) % 2], 1);
        clock_gettime(CLOCK_MONOTONIC, &now);
        dprintf(1, "%ld woke %ld at %ld\n", id, woken, now.tv_nsec);
    }
}

int main(void) {
    pthread_t thread;
    for (long id = 0; id < THREADS; id++) pthread_create(&thread, NULL, serve, (void *)id);

    char line[100];
    while (fgets(line, sizeof line, stdin) && strncmp(line, "exit", 4) != 0) {
        // So much work makes the program busy for long, which moves its clock at each stop.
        work += strncmp(line, "busy", 4) == 0 ? 8000 : atoi(line + 5);
        wake(&queues[0], 2);
    }

    // A hook begins with `movabs rax`.
    const unsigned char *code = (const unsigned char *)syscall;
    if (memmem(code, 8, "\x48\xb8", 2)) dprintf(2, "hooked\n");
    return 3;
}
