// Preloaded into a node: every read takes a millisecond longer, and any number may run at once.
#include <sys/syscall.h>
#include <unistd.h>

ssize_t pread64(int file, void *buffer, size_t bytes, off_t offset) {
    usleep(1000);
    return syscall(SYS_pread64, file, buffer, bytes, offset);
}
