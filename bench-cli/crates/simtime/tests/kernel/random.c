// Random bytes. Their values differ from run to run, so the cases show which bytes a call writes.
#include "cases.h"

#include <sys/auxv.h>
#include <sys/random.h>
#include <sys/uio.h>

static unsigned char buffer[1 << 20];

// Checks that the first `length` bytes of the buffer, and no others, were written. Clears the buffer.
static bool is_filled(size_t length) {
    static const unsigned char zeros[16];
    bool is_filled = true;
    for (size_t i = 0; i + sizeof zeros <= length; i += sizeof zeros) {
        is_filled &= memcmp(buffer + i, zeros, sizeof zeros) != 0;
    }
    for (size_t i = length; i < sizeof buffer; i++) is_filled &= buffer[i] == 0;
    memset(buffer, 0, sizeof buffer);
    return is_filled;
}

static void test_getrandom(void) {
    size_t sizes[] = {0, 1, 17, 256, 4097, sizeof buffer};
    for (size_t i = 0; i < COUNT(sizes); i++) {
        SHOW(SYS(getrandom, buffer, sizes[i], 0));
        CHECK(is_filled(sizes[i]));
    }
    SHOW(getrandom(buffer, 32, GRND_NONBLOCK));
    SHOW(getrandom(buffer, 32, GRND_RANDOM));
    SHOW(getrandom(buffer, 32, GRND_INSECURE));
    CHECK(is_filled(32));
    SHOW(getrandom(buffer, 32, GRND_INSECURE | GRND_RANDOM));
    SHOW(getrandom(buffer, 32, 0x100));
    CHECK(is_filled(0));
    SHOW(SYS(getrandom, BAD_ADDRESS, 32L, 0));
    SHOW(SYS(getrandom, NULL, 0L, 0));
}

static void test_getrandom_at_end_of_mapping(void) {
    size_t page = getpagesize();
    char *pages = (char *)MUST(mmap(NULL, 2 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
    MUST(mprotect(pages + page, page, PROT_READ));
    SHOW(SYS(getrandom, pages + page, 32L, 0));
    CHECK(SYS(getrandom, pages, 2 * page, 0) == (long)page);
}

static uint64_t draw(void) {
    uint64_t value;
    MUST(getrandom(&value, sizeof value, 0));
    return value;
}

static void test_values_differ(void) {
    uint64_t first = draw(), *in_children = shared_memory();
    CHECK(first != draw());
    for (int i = 0; i < 2; i++) reap(CHILD(in_children[i] = draw()));
    CHECK(in_children[0] != in_children[1] && in_children[0] != draw());
    CHECK(*(uint64_t *)getauxval(AT_RANDOM) != 0);
}

static void test_read(void) {
    const char *paths[] = {"/dev/urandom", "/dev/random"};
    for (size_t i = 0; i < COUNT(paths); i++) {
        subject = paths[i];
        int fd = MUST(open(paths[i], O_RDONLY));
        SHOW(read(fd, buffer, 0));
        SHOW(read(fd, buffer, 33));
        CHECK(is_filled(33));
        SHOW(read(dup(fd), buffer, sizeof buffer));
        CHECK(is_filled(sizeof buffer));
        SHOW(SYS(read, fd, BAD_ADDRESS, 32L));
        SHOW(poll(&(struct pollfd){fd, POLLIN, 0}, 1, -1));
        SHOW(read(open(paths[i], O_WRONLY), buffer, 32));

        // The number of a closed file descriptor can be reused for another file.
        close(fd);
        SHOW(read(fd, buffer, 32));
        CHECK(open("/dev/zero", O_RDONLY) == fd);
        SHOW(read(fd, buffer, 32));
        CHECK(is_filled(0));
    }
}

static void test_readv(void) {
    int fd = MUST(open("/dev/urandom", O_RDONLY));
    struct iovec iov[] = {{buffer, 20}, {NULL, 0}, {buffer + 20, 44}};
    SHOW(readv(fd, iov, 3));
    CHECK(is_filled(64));
    SHOW(readv(fd, iov, 0));
    SHOW(SYS(readv, fd, iov, (long)IOV_MAX + 1));
    SHOW(SYS(readv, fd, BAD_ADDRESS, 1L));
    SHOW(readv(fd, &(struct iovec){BAD_ADDRESS, 32}, 1));
    SHOW(readv(fd, (struct iovec[]){{buffer, 64}, {BAD_ADDRESS, 32}}, 2));
}

static void test_pread(void) {
    int fd = MUST(open("/dev/urandom", O_RDONLY));
    SHOW(pread(fd, buffer, 32, 0));
    SHOW(pread(fd, buffer + 32, 32, 0));
    CHECK(memcmp(buffer, buffer + 32, 32) != 0);
    CHECK(is_filled(64));
    SHOW(pread(fd, buffer, 32, -1));
    SHOW(preadv(fd, &(struct iovec){buffer, 32}, 1, 1000));
    CHECK(is_filled(32));
    SHOW(preadv2(fd, &(struct iovec){buffer, 32}, 1, -1, 0));
    CHECK(is_filled(32));
}

int main(int argc, char **argv) {
    static const struct test_case cases[] = {
        CASE(getrandom), CASE(getrandom_at_end_of_mapping), CASE(values_differ), CASE(read), CASE(readv), CASE(pread),
    };
    return run_case(argc > 1 ? argv[1] : NULL, cases, COUNT(cases));
}
