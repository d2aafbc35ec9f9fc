// Preloaded into a server, this makes each sync first sleep for as many milliseconds as the file $SLOW_FILE says.
#define _GNU_SOURCE
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

static void wait_for_disk(void) {
    FILE *file = fopen(getenv("SLOW_FILE"), "r");
    if (file == nullptr) return;
    long ms = 0;
    if (fscanf(file, "%ld", &ms) == 1 && ms > 0) usleep(ms * 1000);
    fclose(file);
}

int fsync(int fd) {
    wait_for_disk();
    return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
    wait_for_disk();
    return syscall(SYS_fdatasync, fd);
}
