// fsync and fdatasync that first wait for as many milliseconds as the file named by SLOW_DISK_DELAY says, such as 800 or 1.75. Without the
// file they do not wait. The file is read again while they wait, so a sync that hangs goes on when the file is deleted. If SLOW_DISK_COUNT
// names a file, each delayed sync adds a byte to it, which shows that the fault has happened.
//
//   cc -shared -fPIC -o slow_disk.so slow_disk.c
//
// StartupHook.cs gives these functions to RaftActors. LD_PRELOAD gives them to native code, such as SQLite.
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const long READ_AGAIN_US = 5000;

static long delay_us(void) {
    char text[16] = {0};
    int file = open(getenv("SLOW_DISK_DELAY"), O_RDONLY | O_CLOEXEC);
    if (file < 0) return 0;
    ssize_t length = read(file, text, sizeof text - 1);
    close(file);
    return length > 0 ? atof(text) * 1000 : 0;
}

static long now_us(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void count_sync(void) {
    const char* name = getenv("SLOW_DISK_COUNT");
    if (!name) return;
    int count = open(name, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (count < 0 || write(count, ".", 1) != 1) abort();
    close(count);
}

static void wait_for_disk(void) {
    long began = now_us(), left = delay_us();
    if (left > 0) count_sync();
    for (; left > 0; left = began + delay_us() - now_us()) usleep(left < READ_AGAIN_US ? left : READ_AGAIN_US);
}

int fsync(int file) {
    wait_for_disk();
    return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
    wait_for_disk();
    return syscall(SYS_fdatasync, file);
}
