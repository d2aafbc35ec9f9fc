// `slow_exec FOLDER PROGRAM ARGUMENT...` becomes the program. Each of its syncs first waits for as many
// milliseconds as the file FOLDER/PID says. It needs Linux 5.19.
//
// Go programs bypass the C library, so slow_sync.c cannot be preloaded into them. An attached strace stops them
// at every system call, which on a busy machine adds more to a write than a slow disk does.
#include "slow_sync.c"

#include <err.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <signal.h>
#include <stddef.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>

constexpr int CONCURRENT_SYNCS = 4;

// Returns a descriptor on which each later sync of this process asks whether it may proceed.
static int intercept_syncs(void) {
    struct sock_filter filter[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fsync, 2, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, SYS_fdatasync, 1, 0),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_USER_NOTIF),
    };
    struct sock_fprog program = {sizeof filter / sizeof *filter, filter};
    // Without the second flag, a signal of Go's scheduler would begin the delay again.
    int flags = SECCOMP_FILTER_FLAG_NEW_LISTENER | SECCOMP_FILTER_FLAG_WAIT_KILLABLE_RECV;
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    int listener = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, flags, &program);
    if (listener < 0) err(1, "seccomp");
    return listener;
}

[[noreturn]] static void delay_syncs(int listener) {
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    while (true) {
        struct seccomp_notif request = {};
        if (ioctl(listener, SECCOMP_IOCTL_NOTIF_RECV, &request) < 0) continue;
        wait_for_disk();
        struct seccomp_notif_resp response = {.id = request.id, .flags = SECCOMP_USER_NOTIF_FLAG_CONTINUE};
        ioctl(listener, SECCOMP_IOCTL_NOTIF_SEND, &response);
    }
}

int main(int argc, char **argv) {
    if (argc < 3) errx(2, "usage: slow_exec FOLDER PROGRAM ARGUMENT...");
    char *file;
    if (asprintf(&file, "%s/%d", argv[1], getpid()) < 0) err(1, "asprintf");
    setenv("SLOW_FILE", file, true);
    int listener = intercept_syncs();
    for (int count = 0; count < CONCURRENT_SYNCS; count++) {
        if (fork() == 0) delay_syncs(listener);
    }
    execvp(argv[2], argv + 2);
    err(1, "%s", argv[2]);
}
