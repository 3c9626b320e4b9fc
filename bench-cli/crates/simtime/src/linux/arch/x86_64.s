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
        .set    buffer, start + 69632           # the system call buffer; see syscall_buffer.rs
        .set    active, buffer
        .set    epoll_fd, buffer + 8
        .set    event_data, buffer + 16
        .set    next, buffer + 24
        .set    unread_at, buffer + 32
        .set    unread, buffer + 40
        .set    log_end, buffer + 48
        .set    budget, buffer + 56
        .set    log_limit, buffer + 64
        .set    time_limit, buffer + 72
        .set    delays_left, buffer + 80
        .set    delays, buffer + 88
        .set    TURN_BUDGET, 32768
        .set    waiter_count, start + 65536     # the threads that wait for a futex; see waiter_table.rs
        .set    wake_calls, waiter_count + 8
        .set    woken_count, waiter_count + 16
        .set    waiters, waiter_count + 24
        .set    MAX_WAITERS, 32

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

        jmp     intercept                       # the entry points for hooks
        .balign 16, 0xcc
        jmp     take_input
        .balign 16, 0xcc
        jmp     wake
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

# A hooked function comes here instead of executing the syscall instruction at r11. Until a call is certain to be
# answered from the buffer, only rcx may change.
intercept:
        cmp     qword ptr [rip + active], 0
        je      native
        cmp     rax, 1                          # write
        je      write
        test    rax, rax                        # read
        jz      read
        cmp     rax, 281                        # epoll_pwait
        je      epoll
# Any stop ends the buffering, and getpid has no other effect.
flush:  push    rax
        push    r11
        mov     eax, 39
        syscall
        pop     r11
        pop     rax
native: jmp     r11

read:   test    edi, edi
        jnz     flush
        test    rdx, rdx
        jz      flush
        mov     rax, -11                        # EAGAIN
        mov     rcx, [rip + unread]
        jrcxz   done
        cmp     rcx, rdx
        cmova   rcx, rdx
        mov     rax, rcx
        mov     rdi, rsi
        lea     rsi, [rip + buffer]
        add     rsi, [rip + unread_at]
        add     [rip + unread_at], rcx
        sub     [rip + unread], rcx
        rep movsb
done:   add     r11, 2
        jmp     r11

# Logs the descriptor, the length and the bytes.
write:  lea     ecx, [rdi - 1]
        cmp     ecx, 1
        ja      flush
        cmp     rdx, TURN_BUDGET
        ja      flush
        lea     rcx, [rdx + 23]
        and     rcx, -8
        sub     [rip + budget], rcx
        jb      flush
        lea     r8, [rip + buffer]
        add     r8, [rip + log_end]
        add     [rip + log_end], rcx
        mov     edi, edi
        mov     [r8], rdi
        mov     [r8 + 8], rdx
        lea     rdi, [r8 + 16]
        mov     rcx, rdx
        rep movsb
        mov     rax, rdx
        jmp     done

# Moves the clocks on to the next input or to the timeout, whichever comes first, if that is before the time limit.
epoll:  cmp     edi, [rip + epoll_fd]
        jne     flush
        test    r10d, r10d
        jz      no_event
        cmp     qword ptr [rip + unread], 0
        jne     native
        mov     rcx, [rip + log_end]
        cmp     rcx, [rip + log_limit]
        ja      native
        mov     rcx, [rip + delays_left]
        test    rcx, rcx
        jz      native
        push    r8
        lea     r8, [rip + delays]
        mov     rcx, [r8 + 8 * rcx - 8]
        mov     r8d, r10d
        imul    r8, r8, 1000000
        add     r8, [rip + monotonic]
        test    r10d, r10d
        cmovs   r8, [rip + time_limit]          # r8: the deadline
        add     rcx, r8                         # rcx: when the timer wakes the thread
        lea     rax, [rip + buffer]
        add     rax, [rip + next]
        mov     rax, [rax]
        cmp     rax, rcx
        cmova   rax, rcx                        # rax: when the wait ends
        seta    cl                              # cl: whether it times out
        cmp     rax, [rip + time_limit]
        jb      1f
        pop     r8
        mov     eax, 281
        jmp     native
1:      cmp     rax, r8
        pop     r8
        jb      2f
        dec     qword ptr [rip + delays_left]
2:      lea     r8, [rip + buffer]              # logs 3 for input or 4 for a timeout, and both times
        add     r8, [rip + log_end]
        add     qword ptr [rip + log_end], 24
        movzx   ecx, cl
        lea     r9, [rcx + 3]
        mov     [r8], r9
        mov     r9, [rip + monotonic]
        mov     [r8 + 8], r9
        mov     [r8 + 16], rax
        sub     rax, r9
        jbe     3f
        add     [rip + monotonic], rax
        sub     [rip + cputime], rax
        sub     [rip + cputime + 8], rax
3:      mov     qword ptr [rip + reads], 0
        mov     qword ptr [rip + budget], TURN_BUDGET
        jrcxz   take_input
no_event:
        xor     eax, eax
        jmp     done

# Returns an event for standard input, and lets read return the next input.
take_input:
        lea     r8, [rip + buffer]
        mov     r9, [rip + next]
        mov     rax, [r8 + r9 + 8]
        add     r9, 16
        mov     [rip + unread_at], r9
        mov     [rip + unread], rax
        lea     r9, [r9 + rax + 7]
        and     r9, -8
        mov     [rip + next], r9
        mov     dword ptr [rsi], 1              # EPOLLIN
        mov     rax, [rip + event_data]
        mov     [rsi + 4], rax
        mov     eax, 1
        jmp     done

# The C library's syscall() comes here, as to intercept. Answers a FUTEX_WAKE_PRIVATE that finds a waiter.
wake:   cmp     rax, 202                        # futex
        jne     native
        cmp     esi, 129
        jne     native
        test    rdi, rdi                        # 0 marks a thread that is woken already
        jz      native
        xor     ecx, ecx
1:      cmp     rcx, [rip + waiter_count]
        jae     native
        lea     rax, [rip + waiters]
        cmp     rdi, [rax + 8 * rcx]
        mov     eax, 202
        je      2f
        inc     ecx
        jmp     1b
2:      lea     r8, [rip + waiters]
        xor     eax, eax
3:      cmp     rdi, [r8 + 8 * rcx]
        jne     4f
        mov     qword ptr [r8 + 8 * rcx], 0
        mov     r9, [rip + woken_count]
        mov     [r8 + 8 * r9 + 8 * MAX_WAITERS], rcx
        inc     qword ptr [rip + woken_count]
        inc     eax
        cmp     eax, edx                        # Linux wakes one waiter even if the count is not positive
        jge     5f
4:      inc     ecx
        cmp     rcx, [rip + waiter_count]
        jb      3b
5:      inc     qword ptr [rip + wake_calls]
        jmp     done
