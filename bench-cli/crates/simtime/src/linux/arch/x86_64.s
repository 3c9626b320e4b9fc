# The code that is mapped into every traced process. The page after it is the shared clock; see clock.rs.
# A test assembles this file and compares the result with x86_64.bin.
#
# All addresses are relative, so the code runs wherever it is mapped. Only one thread runs at a time, so it needs no locks.
        .intel_syntax noprefix
        .text
        .set    monotonic, start + 4096         # CLOCK_MONOTONIC, in nanoseconds
        .set    reads, start + 4104             # clock reads since the thread was scheduled
        .set    epoch, start + 4112             # CLOCK_REALTIME minus CLOCK_MONOTONIC
        .set    cpu, start + 4120               # what getcpu returns
        .set    cputime, start + 4128           # the process's and the thread's CPU time, minus CLOCK_MONOTONIC

start:  jmp     clock_gettime                   # the entry points, 16 bytes each
        .balign 16, 0xcc
        jmp     gettimeofday
        .balign 16, 0xcc
        jmp     time
        .balign 16, 0xcc
        jmp     getcpu
        .balign 16, 0xcc
        jmp     getrandom
        .balign 16, 0xcc

# An injected system call returns here. The filter stops the thread again, with the result as second argument.
trap:   mov     rsi, rax
        mov     eax, 24                         # sched_yield
        syscall
        .balign 16, 0xcc

# Advances the clock by FAST_READ, sometimes also by SLOW_READ, and returns it in rax. Every 1,024th read yields.
now:    mov     rcx, [rip + reads]
        inc     rcx
        mov     [rip + reads], rcx
        test    ecx, 1023
        jnz     1f
        mov     eax, 24                         # sched_yield
        syscall
        xor     ecx, ecx
1:      mov     rax, [rip + monotonic]
        add     rax, 32
        cmp     qword ptr [rip + reads], 96     # the first reads are slow
        jbe     3f
        mov     edx, 0x80200400                 # and then reads 10, 21 and 31 of every 32
        bt      edx, ecx
        jnc     2f
3:      add     rax, 1024
2:      mov     [rip + monotonic], rax
        ret

# int clock_gettime(clockid_t clockid, struct timespec *tp)
clock_gettime:
        cmp     edi, 11
        ja      2f
        mov     ecx, 0x8ff                      # all clocks but the alarm clocks
        bt      ecx, edi
        jnc     2f
        call    now
        lea     ecx, [rdi - 2]                  # PROCESS_CPUTIME_ID, THREAD_CPUTIME_ID
        cmp     ecx, 1
        ja      3f
        lea     rdx, [rip + cputime]
        add     rax, [rdx + 8 * rcx]
3:      mov     ecx, 0x821                      # REALTIME, REALTIME_COARSE, TAI
        bt      ecx, edi
        jnc     1f
        add     rax, [rip + epoch]
1:      xor     edx, edx
        mov     ecx, 1000000000
        div     rcx
        mov     [rsi], rax
        mov     [rsi + 8], rdx
        xor     eax, eax
        ret
2:      mov     eax, 228                        # clock_gettime
        syscall
        ret

# int gettimeofday(struct timeval *tv, struct timezone *tz)
gettimeofday:
        test    rdi, rdi
        jz      1f
        call    now
        add     rax, [rip + epoch]
        xor     edx, edx
        mov     ecx, 1000000000
        div     rcx
        mov     [rdi], rax
        mov     eax, edx
        xor     edx, edx
        mov     ecx, 1000
        div     ecx
        mov     [rdi + 8], rax
1:      test    rsi, rsi
        jz      2f
        mov     qword ptr [rsi], 0
2:      xor     eax, eax
        ret

# time_t time(time_t *tloc)
time:   call    now
        add     rax, [rip + epoch]
        xor     edx, edx
        mov     ecx, 1000000000
        div     rcx
        test    rdi, rdi
        jz      1f
        mov     [rdi], rax
1:      ret

# int getcpu(unsigned *cpu, unsigned *node)
getcpu: test    rdi, rdi
        jz      1f
        mov     eax, [rip + cpu]
        mov     [rdi], eax
1:      test    rsi, rsi
        jz      2f
        mov     dword ptr [rsi], 0
2:      xor     eax, eax
        ret

# Returns ENOSYS, so that callers use the system call.
getrandom:
        mov     rax, -38
        ret
