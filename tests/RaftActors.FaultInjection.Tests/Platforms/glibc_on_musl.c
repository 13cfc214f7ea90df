/* What glibc's builds of libstdc++, libgcc and OpenSSL import and musl lacks. See MuslLibraries.cs. */
#define _GNU_SOURCE
#include <link.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <time.h>

char __libc_single_threaded = 0;

/* libgcc refers to old versions of these two of its own, and musl finds only current versions. Nothing else uses them. */
unsigned int __cpu_model[4];
int __cpu_indicator_init(void) { return 0; }

void *__memcpy_chk(void *to, const void *from, size_t size, size_t limit) { return memcpy(to, from, size); }
void *__memset_chk(void *to, int value, size_t size, size_t limit) { return memset(to, value, size); }
char *__strcat_chk(char *to, const char *from, size_t limit) { return strcat(to, from); }
long __fdelt_chk(long descriptor) { return descriptor / 64; }
int __vfprintf_chk(FILE *file, int flag, const char *format, va_list values) { return vfprintf(file, format, values); }
void __syslog_chk(int priority, int flag, const char *format, ...) { }

size_t __strftime_l(char *to, size_t size, const char *format, const struct tm *time, locale_t locale)
{
    return strftime_l(to, size, format, time, locale);
}

int __fprintf_chk(FILE *file, int flag, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int length = vfprintf(file, format, values);
    va_end(values);
    return length;
}

int __sprintf_chk(char *to, int flag, size_t limit, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int length = vsprintf(to, format, values);
    va_end(values);
    return length;
}

uint32_t arc4random(void)
{
    uint32_t value;
    if (getrandom(&value, sizeof value, 0) != sizeof value) abort();
    return value;
}

/* Only OpenSSL's asynchronous jobs switch contexts, and .NET starts none. */
int getcontext(void *context) { return -1; }
int setcontext(const void *context) { return -1; }
void makecontext(void *context, void (*start)(void), int count, ...) { abort(); }

/* The runtime learns that a thread has ended from the destructor of a thread_local. */
struct destructor { void (*run)(void *); void *object; struct destructor *next; };
static pthread_key_t destructors;

static void run_destructors(void *list)
{
    for (struct destructor *one = list, *next; one; one = next) {
        next = one->next;
        one->run(one->object);
        free(one);
    }
}

__attribute__((constructor)) static void create_key(void) { pthread_key_create(&destructors, run_destructors); }

int __cxa_thread_atexit_impl(void (*run)(void *), void *object, void *library)
{
    struct destructor *one = malloc(sizeof *one);
    if (!one) return -1;
    *one = (struct destructor){ run, object, pthread_getspecific(destructors) };
    return pthread_setspecific(destructors, one);
}

/* C++ exceptions, which the runtime throws internally, find the unwind table of an address this way. */
struct found_object { unsigned long long flags; void *start, *end, *link_map, *eh_frame; };
struct search { ElfW(Addr) address; struct found_object *found; };

static int search_object(struct dl_phdr_info *object, size_t size, void *state)
{
    struct search *search = state;
    struct found_object found = { 0 };
    for (const ElfW(Phdr) *segment = object->dlpi_phdr; segment < object->dlpi_phdr + object->dlpi_phnum; segment++) {
        ElfW(Addr) start = object->dlpi_addr + segment->p_vaddr;
        if (segment->p_type == PT_GNU_EH_FRAME) found.eh_frame = (void *)start;
        if (segment->p_type == PT_LOAD && search->address - start < segment->p_memsz) {
            found.start = (void *)start;
            found.end = (void *)(start + segment->p_memsz);
        }
    }
    *search->found = found;
    return found.start != NULL;
}

int find_object(void *address, struct found_object *found) __asm__("_dl_find_object");
int find_object(void *address, struct found_object *found)
{
    return dl_iterate_phdr(search_object, &(struct search){ (ElfW(Addr))address, found }) ? 0 : -1;
}
