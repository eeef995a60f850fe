// Preloaded into a node. A file in its working directory switches each fault on.
#define _GNU_SOURCE
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int fdatasync(int file) {
    // Longer than the target delay of admission control, so that larger batches do not make up for it.
    if (access("slow-disk", F_OK) == 0) usleep(400000);
    return syscall(SYS_fdatasync, file);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = syscall(SYS_clock_gettime, clock, time);
    if (clock == CLOCK_REALTIME && access("late-clock", F_OK) == 0) time->tv_sec -= 60;
    return result;
}
