// The server of all test pods: port 8080, TCP and UDP, IPv4 and IPv6.
//
//   answer NAME SECONDS   serves for SECONDS after SIGTERM, then stops listening and ends with its last connection
//   answer                only waits for SIGTERM, as the sandbox of a pod
//
// Each answer is the line "NAME CLIENT", or "NAME CLIENT proxied" if a PROXY header has named the client. "GET " gets it as an
// HTTP response, which closes the connection. Other data gets one line for each read.
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

enum { LISTENER, DATAGRAMS, FIRST_CONNECTION, SOCKETS_MAX = 1000, LINE_MAX_BYTES = 512 };

struct client {
	char address[INET6_ADDRSTRLEN];
	bool proxied;
};

static const char *name;
static struct pollfd sockets[SOCKETS_MAX];
static struct client clients[SOCKETS_MAX];
static int count = FIRST_CONNECTION;
static volatile sig_atomic_t terminated;

static void on_term(int number)
{
	terminated = number;
}

static double now(void)
{
	struct timespec time;
	clock_gettime(CLOCK_MONOTONIC, &time);
	return time.tv_sec + time.tv_nsec / 1e9;
}

static struct pollfd open_port(int type)
{
	struct sockaddr_in6 any = { .sin6_family = AF_INET6, .sin6_port = htons(8080) };
	int fd = socket(AF_INET6, type | SOCK_NONBLOCK, 0);
	int on = 1;
	setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
	if (bind(fd, (struct sockaddr *)&any, sizeof any) || (type == SOCK_STREAM && listen(fd, 512))) {
		perror("port 8080");
		exit(1);
	}
	return (struct pollfd){ .fd = fd, .events = POLLIN };
}

static struct client client_at(const struct in6_addr *address)
{
	struct client client = { 0 };
	if (IN6_IS_ADDR_V4MAPPED(address))
		inet_ntop(AF_INET, &address->s6_addr[12], client.address, sizeof client.address);
	else
		inet_ntop(AF_INET6, address, client.address, sizeof client.address);
	return client;
}

static int describe(char *line, const char *head, const struct client *client)
{
	return snprintf(line, LINE_MAX_BYTES, "%s%.253s %s%s\n", head, name, client->address, client->proxied ? " proxied" : "");
}

// Returns the length of the PROXY header (version 2) with which the data begins, or 0.
static int read_proxy_header(const unsigned char *data, int size, struct client *client)
{
	if (size < 28 || memcmp(data, "\r\n\r\n\0\r\nQUIT\n", 12))
		return 0;
	inet_ntop(data[13] >> 4 == 1 ? AF_INET : AF_INET6, data + 16, client->address, sizeof client->address);
	client->proxied = true;
	return 16 + (data[14] << 8 | data[15]);
}

// Returns whether the connection stays open.
static bool answer_connection(int fd, struct client *client)
{
	unsigned char data[2048];
	char line[LINE_MAX_BYTES];
	int size = read(fd, data, sizeof data);
	if (size <= 0)
		return false;
	int header = read_proxy_header(data, size, client);
	if (header >= size)
		return true;
	bool is_http = size - header >= 4 && !memcmp(data + header, "GET ", 4);
	return write(fd, line, describe(line, is_http ? "HTTP/1.0 200 OK\r\n\r\n" : "", client)) > 0 && !is_http;
}

static void answer_datagram(int fd)
{
	char line[LINE_MAX_BYTES];
	struct sockaddr_in6 peer;
	socklen_t size = sizeof peer;
	if (recvfrom(fd, line, sizeof line, 0, (struct sockaddr *)&peer, &size) < 0)
		return;
	struct client client = client_at(&peer.sin6_addr);
	sendto(fd, line, describe(line, "", &client), 0, (struct sockaddr *)&peer, size);
}

static void accept_connections(void)
{
	while (count < SOCKETS_MAX) {
		struct sockaddr_in6 peer;
		socklen_t size = sizeof peer;
		int fd = accept(sockets[LISTENER].fd, (struct sockaddr *)&peer, &size);
		if (fd < 0)
			return;
		clients[count] = client_at(&peer.sin6_addr);
		sockets[count++] = (struct pollfd){ .fd = fd, .events = POLLIN };
	}
}

static void serve(void)
{
	if (poll(sockets, count, terminated ? 50 : 1000) <= 0)
		return;
	for (int i = count - 1; i >= FIRST_CONNECTION; i--) {
		if (sockets[i].revents && !answer_connection(sockets[i].fd, &clients[i])) {
			close(sockets[i].fd);
			sockets[i] = sockets[--count];
			clients[i] = clients[count];
		}
	}
	if (sockets[DATAGRAMS].revents)
		answer_datagram(sockets[DATAGRAMS].fd);
	if (sockets[LISTENER].revents)
		accept_connections();
}

int main(int argc, char **argv)
{
	sigaction(SIGTERM, &(struct sigaction){ .sa_handler = on_term }, NULL);
	signal(SIGPIPE, SIG_IGN);
	if (argc < 3) {
		pause();
		return 0;
	}
	name = argv[1];
	sockets[LISTENER] = open_port(SOCK_STREAM);
	sockets[DATAGRAMS] = open_port(SOCK_DGRAM);
	while (!terminated)
		serve();
	for (double end = now() + atof(argv[2]); now() < end;)
		serve();
	accept_connections();
	for (int i = 0; i < FIRST_CONNECTION; i++) {
		close(sockets[i].fd);
		sockets[i].fd = -1;
	}
	while (count > FIRST_CONNECTION)
		serve();
	return 0;
}
