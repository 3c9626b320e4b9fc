// Runs a command under a seccomp filter that refuses what Docker's default profile refuses of the calls that a
// tracer might use: pidfd_getfd, switching off address randomization, and unknown calls.
#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#define REFUSE_IF(test, number) \
    BPF_JUMP(BPF_JMP | test | BPF_K, number, 0, 1), BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM)

int main(int argc, char **argv) {
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        REFUSE_IF(BPF_JEQ, SYS_pidfd_getfd),
        REFUSE_IF(BPF_JEQ, SYS_personality),
        REFUSE_IF(BPF_JGE, 1000),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    struct sock_fprog program = {sizeof filter / sizeof *filter, filter};
    if (argc < 2 || prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) || prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program)) return 1;
    execv(argv[1], argv + 1);
    return 1;
}
