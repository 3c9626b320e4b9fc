// Calls that block on pipes, Unix domain sockets and file locks.
#include "cases.h"

#include <sys/file.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <sys/un.h>

// More than the buffer of a pipe or a socket holds.
#define LARGE (1 << 20)
#define MESSAGE(iov, count) (&(struct msghdr){.msg_iov = iov, .msg_iovlen = count})

static char buffer[LARGE], pattern[LARGE];
// The pattern in parts that end in the middle of a page.
static struct iovec pattern_parts[] = {{pattern, 100001}, {NULL, 0}, {pattern + 100001, LARGE - 100001}};

// Returns two connected sockets, named for the direction in which a case uses them.
static struct pipe new_sockets(int type) {
    int fds[2];
    MUST(socketpair(AF_UNIX, type, 0, fds));
    MUST(setsockopt(fds[1], SOL_SOCKET, SO_SNDBUF, &(int){65536}, sizeof(int)));
    return (struct pipe){fds[0], fds[1]};
}

static void set_timeout(int fd, int option, long time) {
    MUST(setsockopt(fd, SOL_SOCKET, option, TV(time), sizeof(struct timeval)));
}

static void fill(int fd) {
    MUST(fcntl(fd, F_SETFL, O_NONBLOCK));
    while (write(fd, pattern, PIPE_BUF) > 0) {}
    MUST(fcntl(fd, F_SETFL, 0));
}

static void discard_input(int fd) {
    static char discarded[LARGE];
    MUST(read(fd, discarded, LARGE));
}

// Reads LARGE bytes into the buffer, in several steps.
static void read_all(int fd) {
    memset(buffer, 0, LARGE);
    for (long done = 0; done < LARGE;) done += MUST(read(fd, buffer + done, LARGE - done));
}

static bool received_pattern(pthread_t reader) {
    join(reader);
    return memcmp(buffer, pattern, LARGE) == 0;
}

static bool is_partial(long count) { return count > 0 && count < LARGE; }

static void show_read(struct pipe pipe) {
    SHOW(read(pipe.reader, buffer, 0));
    SHOW_WAIT(later(put_byte, pipe.writer), read(pipe.reader, buffer, 10));
    SHOW_INTERRUPTED(0, read(pipe.reader, buffer, 10));
    SHOW_INTERRUPTED(SA_RESTART, later(put_byte, pipe.writer), read(pipe.reader, buffer, 10));
    SHOW_WAIT(later(put_byte, pipe.writer), SYS(read, pipe.reader, BAD_ADDRESS, 10L));
    SHOW(read(pipe.reader, buffer, 10));
    MUST(fcntl(pipe.reader, F_SETFL, O_NONBLOCK));
    SHOW(read(pipe.reader, buffer, 10));
    MUST(fcntl(pipe.reader, F_SETFL, 0));

    // End of file comes when the last writer has gone.
    pid_t child = CHILD(sleep_for(2 * SHORT));
    SHOW_WAIT(later(close_fd, pipe.writer), read(pipe.reader, buffer, 10));
    SHOW(reap(child));
}

static void test_read_pipe(void) {
    SHOW(read(BAD_FD, buffer, 10));
    SHOW(read(new_pipe().writer, buffer, 10));
    SHOW(pread(new_pipe().reader, buffer, 10, 0));
    show_read(new_pipe());
}

static void test_read_socket(void) { show_read(new_sockets(SOCK_STREAM)); }

static void put_word(int fd) { MUST(write(fd, "hello", 5)); }

static void test_readv(void) {
    struct pipe pipe = new_pipe();
    struct iovec iov[] = {{buffer, 2}, {NULL, 0}, {buffer + 10, 10}};
    SHOW(readv(pipe.reader, iov, 0));
    SHOW(readv(pipe.reader, iov + 1, 1));
    SHOW(SYS(readv, pipe.reader, BAD_ADDRESS, 1L));
    SHOW(SYS(readv, pipe.reader, iov, (long)IOV_MAX + 1));
    SHOW_INTERRUPTED(0, readv(pipe.reader, iov, 3));
    SHOW_WAIT(later(put_word, pipe.writer), readv(pipe.reader, iov, 3));
    CHECK(!strcmp(buffer, "he") && !strcmp(buffer + 10, "llo"));
}

static void show_write(struct pipe pipe) {
    pthread_t reader;
    SHOW(write(pipe.writer, pattern, 0));
    SHOW(SYS(write, pipe.writer, BAD_ADDRESS, 10L));
    SHOW_WAIT(reader = later(read_all, pipe.reader), write(pipe.writer, pattern, LARGE));
    CHECK(received_pattern(reader));
    SHOW_WAIT(reader = later(read_all, pipe.reader), writev(pipe.writer, pattern_parts, 3));
    CHECK(received_pattern(reader));

    // A call that has written something is not restarted.
    SHOW_INTERRUPTED(SA_RESTART, is_partial(write(pipe.writer, pattern, LARGE)));
    fill(pipe.writer);
    SHOW(write(pipe.writer, pattern, 0));
    SHOW_INTERRUPTED(0, write(pipe.writer, pattern, PIPE_BUF));
    SHOW_INTERRUPTED(SA_RESTART, later(discard_input, pipe.reader), write(pipe.writer, pattern, PIPE_BUF));
}

static void test_write_pipe(void) {
    SHOW(write(BAD_FD, pattern, 10));
    SHOW(write(new_pipe().reader, pattern, 10));
    struct pipe pipe = new_pipe();
    MUST(fcntl(pipe.writer, F_SETFL, O_NONBLOCK));
    CHECK(write(pipe.writer, pattern, LARGE) == fcntl(pipe.writer, F_GETPIPE_SZ));
    SHOW(write(pipe.writer, pattern, 1));
    show_write(new_pipe());
}

static void test_write_socket(void) { show_write(new_sockets(SOCK_STREAM)); }

static void close_after_input(int fd) { take_byte(fd), close_fd(fd); }

static void test_sigpipe(void) {
    struct pipe pipe = new_pipe();
    SHOW(reap(CHILD(pipe = new_pipe(), close(pipe.reader), put_byte(pipe.writer))));
    catch_signal(SIGPIPE, 0);
    fill(pipe.writer);
    SHOW_WAIT(later(close_fd, pipe.reader), write(pipe.writer, pattern, 1));
    SHOW(caught[SIGPIPE]);

    pipe = new_pipe();
    later(close_after_input, pipe.reader);
    CHECK(is_partial(write(pipe.writer, pattern, LARGE)));
    SHOW(caught[SIGPIPE]);

    pipe = new_sockets(SOCK_STREAM);
    close(pipe.reader);
    SHOW(send(pipe.writer, pattern, 1, MSG_NOSIGNAL));
    SHOW(caught[SIGPIPE]);
    SHOW(send(pipe.writer, pattern, 1, 0));
    SHOW(caught[SIGPIPE]);
}

static void test_recv(void) {
    struct pipe sockets = new_sockets(SOCK_STREAM);
    SHOW(recv(BAD_FD, buffer, 10, 0));
    SHOW(recv(new_pipe().reader, buffer, 10, 0));
    SHOW(recv(sockets.reader, buffer, 10, MSG_DONTWAIT));
    SHOW(recv(socket(AF_UNIX, SOCK_STREAM, 0), buffer, 10, 0));
    SHOW_INTERRUPTED(0, recv(sockets.reader, buffer, 10, 0));
    SHOW_INTERRUPTED(SA_RESTART, later(put_word, sockets.writer), recv(sockets.reader, buffer, 10, MSG_PEEK));
    SHOW(recv(sockets.reader, buffer, 10, 0));
    SHOW_WAIT(later(close_fd, sockets.writer), recv(sockets.reader, buffer, 10, 0));
}

static void put_words_slowly(int fd) {
    for (int i = 0; i < 3; i++) put_word(fd), sleep_for(MS);
}

static void test_msg_waitall(void) {
    struct pipe sockets = new_sockets(SOCK_STREAM);
    SHOW_WAIT(later(put_words_slowly, sockets.writer), recv(sockets.reader, buffer, 12, MSG_WAITALL));
    CHECK(!strcmp(buffer, "hellohellohe"));
    SHOW(recv(sockets.reader, buffer, 10, MSG_WAITALL | MSG_DONTWAIT));

    struct iovec iov[] = {{buffer + 100, 7}, {buffer + 200, 8}};
    SHOW_WAIT(later(put_words_slowly, sockets.writer), recvmsg(sockets.reader, MESSAGE(iov, 2), MSG_WAITALL));
    CHECK(!strcmp(buffer + 100, "hellohe") && !strcmp(buffer + 200, "llohello"));

    // A signal, a time-out and the end of file each end the call with what has arrived.
    put_word(sockets.writer);
    SHOW_INTERRUPTED(SA_RESTART, recv(sockets.reader, buffer, 10, MSG_WAITALL));
    put_word(sockets.writer);
    set_timeout(sockets.reader, SO_RCVTIMEO, SHORT);
    SHOW(recv(sockets.reader, buffer, 10, MSG_WAITALL));
    put_word(sockets.writer);
    set_timeout(sockets.reader, SO_RCVTIMEO, 0);
    SHOW_WAIT(later(close_fd, sockets.writer), recv(sockets.reader, buffer, 10, MSG_WAITALL));
}

static void test_datagrams(void) {
    struct pipe sockets = new_sockets(SOCK_DGRAM);
    SHOW_WAIT(later(put_word, sockets.writer), recv(sockets.reader, buffer, 10, MSG_WAITALL));
    SHOW_WAIT(later(put_word, sockets.writer), recv(sockets.reader, buffer, 0, MSG_PEEK | MSG_TRUNC));
    struct msghdr *message = MESSAGE((&(struct iovec){buffer, 2}), 1);
    SHOW(recvmsg(sockets.reader, message, 0));
    SHOW(message->msg_flags);
    SHOW(send(sockets.writer, pattern, LARGE, 0));
    fill(sockets.writer);
    SHOW_INTERRUPTED(0, send(sockets.writer, pattern, PIPE_BUF, 0));
}

static void test_send(void) {
    pthread_t reader;
    struct pipe sockets = new_sockets(SOCK_STREAM);
    SHOW(send(new_pipe().writer, pattern, 10, 0));
    SHOW(send(socket(AF_UNIX, SOCK_STREAM, 0), pattern, 10, 0));
    SHOW_WAIT(reader = later(read_all, sockets.reader), send(sockets.writer, pattern, LARGE, 0));
    CHECK(received_pattern(reader));
    SHOW_WAIT(reader = later(read_all, sockets.reader), sendmsg(sockets.writer, MESSAGE(pattern_parts, 3), 0));
    CHECK(received_pattern(reader));
    CHECK(is_partial(send(sockets.writer, pattern, LARGE, MSG_DONTWAIT)));
    SHOW(send(sockets.writer, pattern, LARGE, MSG_DONTWAIT));
}

// The kernel counts socket time-outs in jiffies, so they can end up to 10 ms early.
#define SOCKET_TIMEOUT (SHORT + 20 * MS)

static void test_so_rcvtimeo(void) {
    struct pipe sockets = new_sockets(SOCK_STREAM);
    struct iovec iov = {buffer, 10};
    set_timeout(sockets.reader, SO_RCVTIMEO, SOCKET_TIMEOUT);
    SHOW_WAIT(recv(sockets.reader, buffer, 10, 0));
    SHOW_WAIT(recvmsg(sockets.reader, MESSAGE(&iov, 1), 0));
    SHOW_WAIT(read(dup(sockets.reader), buffer, 10));
    SHOW_WAIT(readv(sockets.reader, &iov, 1));

    // A call with a time-out is not restarted.
    set_timeout(sockets.reader, SO_RCVTIMEO, LONG);
    SHOW_INTERRUPTED(SA_RESTART, recv(sockets.reader, buffer, 10, 0));
    SHOW_WAIT(later(put_word, sockets.writer), recv(sockets.reader, buffer, 10, 0));
    struct timeval timeout;
    SHOW(getsockopt(sockets.reader, SOL_SOCKET, SO_RCVTIMEO, &timeout, &(socklen_t){sizeof timeout}));
    SHOW(from_timeval(timeout));
}

static void test_so_sndtimeo(void) {
    struct pipe sockets = new_sockets(SOCK_STREAM);
    set_timeout(sockets.writer, SO_SNDTIMEO, SOCKET_TIMEOUT);
    SHOW_WAIT(is_partial(send(sockets.writer, pattern, LARGE, 0)));
    SHOW_WAIT(send(sockets.writer, pattern, 10, 0));
    SHOW_WAIT(sendmsg(sockets.writer, MESSAGE(pattern_parts, 3), 0));
    SHOW_WAIT(write(sockets.writer, pattern, 10));
    set_timeout(sockets.writer, SO_SNDTIMEO, LONG);
    SHOW_INTERRUPTED(SA_RESTART, send(sockets.writer, pattern, 10, 0));
}

static struct sockaddr_un address = {AF_UNIX, "socket"};

static int new_socket(int flags) { return MUST(socket(AF_UNIX, SOCK_STREAM | flags, 0)); }
static int connect_to_listener(int fd) { return connect(fd, (struct sockaddr *)&address, sizeof address); }
static void connect_client(int flags) { MUST(connect_to_listener(new_socket(flags))); }

// Returns a listener whose backlog holds one connection.
static int new_listener(void) {
    int fd = new_socket(0);
    unlink(address.sun_path);
    MUST(bind(fd, (struct sockaddr *)&address, sizeof address));
    MUST(listen(fd, 0));
    return fd;
}

static void test_accept(void) {
    SHOW(accept(BAD_FD, NULL, NULL));
    SHOW(accept(new_pipe().reader, NULL, NULL));
    SHOW(accept(new_socket(0), NULL, NULL));
    int listener = new_listener();
    SHOW_INTERRUPTED(0, accept(listener, NULL, NULL));
    SHOW_INTERRUPTED(SA_RESTART, later(connect_client, 0), accept(listener, NULL, NULL) >= 0);

    pid_t child = CHILD(sleep_for(SHORT), connect_client(0));
    int fd = MUST(accept4(listener, NULL, NULL, SOCK_NONBLOCK));
    SHOW(fcntl(fd, F_GETFL));
    struct ucred peer;
    MUST(getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &(socklen_t){sizeof peer}));
    CHECK(peer.pid == child);
    SHOW(reap(child));

    set_timeout(listener, SO_RCVTIMEO, SOCKET_TIMEOUT);
    SHOW_WAIT(accept(listener, NULL, NULL));
    MUST(fcntl(listener, F_SETFL, O_NONBLOCK));
    SHOW(accept(listener, NULL, NULL));
}

static void test_connect(void) {
    unlink(address.sun_path);
    SHOW(connect_to_listener(new_socket(0)));
    SHOW(connect_to_listener(BAD_FD));
    SHOW(SYS(connect, new_socket(0), BAD_ADDRESS, sizeof address));
    int listener = new_listener();
    SHOW(connect_to_listener(new_socket(0)));
    SHOW(connect_to_listener(new_socket(SOCK_NONBLOCK)));
    close(listener);
    SHOW(connect_to_listener(new_socket(0)));
}

// Returns another open file description of the same file.
static int reopen(int fd) {
    char path[32];
    snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    return MUST(open(path, O_RDWR));
}

static void release_flock(int fd) { MUST(flock(fd, LOCK_UN)); }

static void test_flock(void) {
    int first = new_file(), second = reopen(first);
    SHOW(flock(BAD_FD, LOCK_EX));
    SHOW(flock(first, 0));
    SHOW(flock(first, LOCK_SH));
    SHOW(flock(second, LOCK_SH));
    SHOW(flock(second, LOCK_EX | LOCK_NB));
    SHOW_INTERRUPTED(0, flock(second, LOCK_EX));
    SHOW_INTERRUPTED(SA_RESTART, later(release_flock, first), flock(second, LOCK_EX));
    SHOW_WAIT(later(close_fd, second), flock(first, LOCK_EX));
    release_flock(first);

    struct pipe locked = new_pipe();
    pid_t child = CHILD(flock(reopen(first), LOCK_EX), put_byte(locked.writer), sleep_for(SHORT), raise(SIGKILL));
    take_byte(locked.reader);
    SHOW(flock(first, LOCK_SH));
    SHOW(reap(child));
}

#define RANGE(type, start, length) (&(struct flock){.l_type = type, .l_start = start, .l_len = length})

static void test_f_setlkw(void) {
    int fd = new_file();
    struct pipe locked = new_pipe(), done = new_pipe();
    pid_t child = CHILD(fcntl(fd, F_SETLKW, RANGE(F_WRLCK, 10, 10)), put_byte(locked.writer), take_byte(done.reader));
    take_byte(locked.reader);
    struct flock *lock = RANGE(F_RDLCK, 0, 0);
    SHOW(fcntl(fd, F_GETLK, lock));
    CHECK(lock->l_type == F_WRLCK && lock->l_start == 10 && lock->l_len == 10);
    CHECK(lock->l_pid == child);
    SHOW(fcntl(fd, F_SETLKW, RANGE(F_WRLCK, 0, 10)));
    SHOW(fcntl(fd, F_SETLK, RANGE(F_RDLCK, 15, 1)));
    SHOW_INTERRUPTED(0, fcntl(fd, F_SETLKW, RANGE(F_RDLCK, 15, 1)));
    SHOW_INTERRUPTED(SA_RESTART, later(put_byte, done.writer), fcntl(fd, F_SETLKW, RANGE(F_RDLCK, 15, 1)));
    SHOW(reap(child));
    lock = RANGE(F_WRLCK, 0, 0);
    SHOW(fcntl(fd, F_GETLK, lock));
    CHECK(lock->l_type == F_UNLCK);

    SHOW(fcntl(BAD_FD, F_SETLKW, RANGE(F_WRLCK, 0, 0)));
    SHOW(fcntl(fd, F_SETLKW, RANGE(99, 0, 0)));
    SHOW(fcntl(fd, F_SETLKW, RANGE(F_WRLCK, -1, 0)));
    SHOW(fcntl(fd, F_SETLKW, BAD_ADDRESS));
}

// Locks one byte, then the one that the other process holds. Exits with status 1 on EDEADLK.
static void lock_crosswise(int fd, int own, int tell, int hear) {
    MUST(fcntl(fd, F_SETLKW, RANGE(F_WRLCK, own, 1)));
    put_byte(tell);
    take_byte(hear);
    _exit(fcntl(fd, F_SETLKW, RANGE(F_WRLCK, 1 - own, 1)) == -1 && errno == EDEADLK);
}

static void test_f_setlkw_deadlock(void) {
    int fd = new_file();
    struct pipe there = new_pipe(), back = new_pipe();
    pid_t first = CHILD(lock_crosswise(fd, 0, there.writer, back.reader));
    pid_t second = CHILD(lock_crosswise(fd, 1, back.writer, there.reader));
    SHOW(reap(first) + reap(second));
}

static void release_ofd_lock(int fd) { MUST(fcntl(fd, F_OFD_SETLK, RANGE(F_UNLCK, 0, 0))); }

static void test_f_ofd_setlkw(void) {
    int first = new_file(), second = reopen(first);
    SHOW(fcntl(first, F_OFD_SETLKW, RANGE(F_WRLCK, 0, 0)));
    struct flock *lock = RANGE(F_RDLCK, 0, 0);
    SHOW(fcntl(second, F_OFD_GETLK, lock));
    CHECK(lock->l_type == F_WRLCK && lock->l_pid == -1);
    SHOW(fcntl(second, F_OFD_SETLK, RANGE(F_RDLCK, 0, 1)));
    SHOW(fcntl(second, F_OFD_SETLKW, &(struct flock){.l_type = F_RDLCK, .l_pid = 1}));
    SHOW_INTERRUPTED(0, fcntl(second, F_OFD_SETLKW, RANGE(F_RDLCK, 0, 1)));
    SHOW_WAIT(later(release_ofd_lock, first), fcntl(second, F_OFD_SETLKW, RANGE(F_RDLCK, 0, 1)));
    SHOW_WAIT(later(close_fd, second), fcntl(first, F_OFD_SETLKW, RANGE(F_WRLCK, 0, 0)));
}

static long splice_some(int in, int out, int flags) { return splice(in, NULL, out, NULL, LARGE, flags); }
static long tee_some(int in, int out, int flags) { return tee(in, out, LARGE, flags); }

static void show_between_pipes(long (*move)(int, int, int)) {
    struct pipe in = new_pipe(), out = new_pipe();
    SHOW(move(BAD_FD, out.writer, 0));
    SHOW(move(in.writer, out.writer, 0));
    SHOW(move(in.reader, in.writer, 0));
    SHOW(move(in.reader, out.writer, SPLICE_F_NONBLOCK));
    MUST(fcntl(out.writer, F_SETFL, O_NONBLOCK));
    SHOW(move(in.reader, out.writer, 0));
    MUST(fcntl(out.writer, F_SETFL, 0));
    SHOW_INTERRUPTED(0, move(in.reader, out.writer, 0));
    SHOW_INTERRUPTED(SA_RESTART, later(put_word, in.writer), move(in.reader, out.writer, 0));
    SHOW(read(out.reader, buffer, 10));
    SHOW(fcntl(in.reader, F_GETFL) | fcntl(out.writer, F_GETFL));

    put_word(in.writer);
    fill(out.writer);
    SHOW(move(in.reader, out.writer, SPLICE_F_NONBLOCK));
    SHOW_INTERRUPTED(0, move(in.reader, out.writer, 0));
    SHOW_WAIT(later(discard_input, out.reader), move(in.reader, out.writer, 0));

    put_word(in.writer);
    fill(out.writer);
    catch_signal(SIGPIPE, 0);
    SHOW_WAIT(later(close_fd, out.reader), move(in.reader, out.writer, 0));
    SHOW(caught[SIGPIPE]);

    in = new_pipe(), out = new_pipe();
    SHOW_WAIT(later(close_fd, in.writer), move(in.reader, out.writer, 0));
}

static void test_splice_pipes(void) { show_between_pipes(splice_some); }
static void test_tee(void) { show_between_pipes(tee_some); }

static void test_splice_file(void) {
    struct pipe pipe = new_pipe();
    int file = new_file();
    loff_t offset = 1;
    SHOW(splice(BAD_FD, NULL, BAD_FD, NULL, 0, 0));
    SHOW(splice_some(file, new_file(), 0));
    SHOW(splice(pipe.reader, &offset, file, NULL, 10, 0));
    SHOW_WAIT(later(put_word, pipe.writer), splice_some(pipe.reader, file, 0));
    SHOW_WAIT(later(put_word, pipe.writer), splice_some(pipe.reader, MUST(open("/dev/null", O_WRONLY)), 0));
    fill(pipe.writer);
    SHOW_WAIT(later(discard_input, pipe.reader), splice(file, &offset, pipe.writer, NULL, 10, 0));
    SHOW(offset);
}

static void test_splice_socket(void) {
    struct pipe pipe = new_pipe(), sockets = new_sockets(SOCK_STREAM);
    SHOW_INTERRUPTED(0, splice_some(sockets.reader, pipe.writer, 0));
    SHOW_WAIT(later(put_word, sockets.writer), splice_some(sockets.reader, pipe.writer, 0));
    set_timeout(sockets.reader, SO_RCVTIMEO, SOCKET_TIMEOUT);
    SHOW_WAIT(splice_some(sockets.reader, pipe.writer, 0));

    fill(sockets.writer);
    SHOW_INTERRUPTED(0, splice_some(pipe.reader, sockets.writer, 0));
    SHOW_WAIT(later(discard_input, sockets.reader), splice_some(pipe.reader, sockets.writer, 0));
}

// Each splice takes one of the 16 slots of the pipe, so standard output is full after a few bytes.
static void test_splice_stdout(void) {
    struct pipe pipe = new_pipe();
    for (int i = 0; i < 100; i++) put_byte(pipe.writer), MUST(splice_some(pipe.reader, STDOUT_FILENO, 0));
    SHOW(splice_some(pipe.reader, STDOUT_FILENO, SPLICE_F_NONBLOCK));
}

static void test_vmsplice(void) {
    struct pipe pipe = new_pipe();
    struct iovec from = {pattern, 10}, into = {buffer, 10};
    SHOW(vmsplice(BAD_FD, &from, 1, 0));
    SHOW(vmsplice(new_file(), &from, 1, 0));
    SHOW(vmsplice(pipe.reader, &into, 1, SPLICE_F_NONBLOCK));
    SHOW_WAIT(later(put_word, pipe.writer), vmsplice(pipe.reader, &into, 1, 0));
    fill(pipe.writer);
    SHOW(vmsplice(pipe.writer, &from, 1, SPLICE_F_NONBLOCK));
    SHOW_INTERRUPTED(0, vmsplice(pipe.writer, &from, 1, 0));
    SHOW_WAIT(later(discard_input, pipe.reader), vmsplice(pipe.writer, &from, 1, 0));
}

static void test_sendfile(void) {
    pthread_t reader;
    struct pipe pipe = new_pipe(), sockets = new_sockets(SOCK_STREAM);
    int file = new_file();
    off_t offset = 0;
    MUST(write(file, pattern, LARGE));
    SHOW(sendfile(pipe.writer, BAD_FD, NULL, 10));
    SHOW(sendfile(pipe.writer, file, NULL, 10));
    SHOW_WAIT(reader = later(read_all, sockets.reader), sendfile(sockets.writer, file, &offset, 2 * LARGE));
    CHECK(received_pattern(reader) && offset == LARGE);
    SHOW_INTERRUPTED(SA_RESTART, is_partial(sendfile(sockets.writer, file, &(off_t){0}, LARGE)));
    fill(pipe.writer);
    SHOW_INTERRUPTED(0, sendfile(pipe.writer, file, &(off_t){0}, 10));
    SHOW_WAIT(later(discard_input, pipe.reader), sendfile(pipe.writer, file, &(off_t){0}, 10));
    SHOW(sendfile(new_file(), file, &(off_t){0}, LARGE));
}

int main(int argc, char **argv) {
    static const struct test_case cases[] = {
        CASE(read_pipe), CASE(read_socket), CASE(readv), CASE(write_pipe), CASE(write_socket), CASE(sigpipe),
        CASE(recv), CASE(msg_waitall), CASE(datagrams), CASE(send), CASE(so_rcvtimeo),
        CASE(so_sndtimeo), CASE(accept), CASE(connect), CASE(flock),
        CASE(f_setlkw), CASE(f_setlkw_deadlock), CASE(f_ofd_setlkw), CASE(splice_pipes), CASE(tee),
        CASE(splice_file), CASE(splice_socket), CASE(splice_stdout), CASE(vmsplice), CASE(sendfile),
    };
    for (int i = 0; i < LARGE; i++) pattern[i] = i % 251;
    return run_case(argc > 1 ? argv[1] : NULL, cases, COUNT(cases));
}
