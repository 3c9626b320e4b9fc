// The code that is mapped into every traced process. The shared clock follows it; see clock.rs.
// A test assembles this file and compares the result with aarch64.bin.
//
// All addresses are relative, so the code runs wherever it is mapped. Only one thread runs at a time, so it needs no locks.
        .text
        .set    shared, start + 65536
        .set    monotonic, 0                    // CLOCK_MONOTONIC, in nanoseconds
        .set    reads, 8                        // clock reads since the thread was scheduled
        .set    epoch, 16                       // CLOCK_REALTIME minus CLOCK_MONOTONIC
        .set    cputime, 32                     // the process's and the thread's CPU time, minus CLOCK_MONOTONIC

start:  b       clock_gettime                   // the entry points, 16 bytes each
        .balign 16, 0
        b       gettimeofday
        .balign 16, 0
        b       getrandom
        .balign 16, 0

// An injected system call returns here. The filter stops the thread again, with the result as second argument.
// The kernel restarts a call with the x0 that it saw at its entry, so x9 holds that of the program's own call.
trap:   mov     x1, x0
        mov     x0, x9
        mov     x8, #124                        // sched_yield
        svc     #0

// Advances the clock by FAST_READ, sometimes also by SLOW_READ. Every 1,024th read yields.
// Returns the time in x2, and the address of the shared memory in x3. Keeps x0 and x1.
        .macro  now
        adr     x3, shared
        ldr     x4, [x3, #reads]
        add     x4, x4, #1
        str     x4, [x3, #reads]
        tst     x4, #1023
        b.ne    7f
        mov     x5, x0
        mov     x8, #124                        // sched_yield
        svc     #0
        mov     x0, x5
7:      ldr     x2, [x3, #monotonic]
        add     x2, x2, #32
        ldr     x5, [x3, #reads]
        cmp     x5, #96                         // the first reads are slow
        b.ls    8f
        mov     w5, #0x0400                     // and then reads 10, 21 and 31 of every 32
        movk    w5, #0x8020, lsl #16
        lsr     w5, w5, w4
        tbz     w5, #0, 9f
8:      add     x2, x2, #1024
9:      str     x2, [x3, #monotonic]
        .endm

// Splits x2 into seconds in x4 and nanoseconds in x5.
        .macro  split
        mov     x6, #0xca00
        movk    x6, #0x3b9a, lsl #16            // 1,000,000,000
        udiv    x4, x2, x6
        msub    x5, x4, x6, x2
        .endm

// int clock_gettime(clockid_t clockid, struct timespec *tp)
clock_gettime:
        cmp     w0, #11
        b.hi    3f
        mov     w2, #0x8ff                      // all clocks but the alarm clocks
        lsr     w2, w2, w0
        tbz     w2, #0, 3f
        now
        sub     w4, w0, #2                      // PROCESS_CPUTIME_ID, THREAD_CPUTIME_ID
        cmp     w4, #1
        b.hi    1f
        add     x4, x3, x4, lsl #3
        ldr     x4, [x4, #cputime]
        add     x2, x2, x4
1:      mov     w4, #0x821                      // REALTIME, REALTIME_COARSE, TAI
        lsr     w4, w4, w0
        tbz     w4, #0, 2f
        ldr     x4, [x3, #epoch]
        add     x2, x2, x4
2:      split
        stp     x4, x5, [x1]
        mov     x0, #0
        ret
3:      mov     x8, #113                        // clock_gettime
        svc     #0
        ret

// int gettimeofday(struct timeval *tv, struct timezone *tz)
gettimeofday:
        cbz     x0, 1f
        now
        ldr     x4, [x3, #epoch]
        add     x2, x2, x4
        split
        mov     x6, #1000
        udiv    x5, x5, x6
        stp     x4, x5, [x0]
1:      cbz     x1, 2f
        str     xzr, [x1]
2:      mov     x0, #0
        ret

// Returns ENOSYS, so that callers use the system call.
getrandom:
        mov     x0, #-38
        ret
