// fsync and fdatasync that first wait for as many milliseconds as the file named by SLOW_DISK_DELAY says. Without the file they do not
// wait. The file is read again while they wait, so a sync that hangs goes on when the file is deleted. Each delayed sync adds a byte to
// the file named by SLOW_DISK_COUNT, which shows that the fault has happened.
//
//   cc -shared -fPIC -o slow_disk.so slow_disk.c
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static long delay_ms(void) {
    char text[16] = {0};
    int file = open(getenv("SLOW_DISK_DELAY"), O_RDONLY | O_CLOEXEC);
    if (file < 0) return 0;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    return length > 0 ? atol(text) : 0;
}

static long now_ms(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

static void wait_for_disk(void) {
    if (delay_ms() == 0) return;
    int count = open(getenv("SLOW_DISK_COUNT"), O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (count < 0 || write(count, ".", 1) != 1) abort();
    close(count);
    for (long began = now_ms(); now_ms() - began < delay_ms();) usleep(5000);
}

int fsync(int file) {
    wait_for_disk();
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    wait_for_disk();
    return syscall(SYS_fdatasync, file);
}
