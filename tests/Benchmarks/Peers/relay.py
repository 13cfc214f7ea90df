#!/usr/bin/env python3
"""relay.py MILLISECONDS PORT...: forwards each port from 127.0.0.1 to 127.0.0.2, and delays both directions by that long.

It stands in for a network between nodes on one machine, and needs neither root nor the kernel's netem. It ends TCP on both
sides, so it shows the windows of the nodes' own protocol, but not TCP's congestion window. Its bandwidth is that of loopback.
"""
import collections, contextlib, select, socket, sys, time


def relay(delay: float, ports: list[int]) -> None:
    listeners = {socket.create_server(("127.0.0.1", port)): port for port in ports}
    other_end, in_flight, buffer = {}, collections.deque(), bytearray(1 << 18)

    def accept(listener: socket.socket) -> None:
        near, _ = listener.accept()
        try:
            far = socket.create_connection(("127.0.0.2", listeners[listener]))
        except OSError:
            return near.close()  # The node has not started yet.
        for end in (near, far):
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        other_end.update({near: far, far: near})

    def receive(source: socket.socket) -> None:
        size = 0
        with contextlib.suppress(OSError):
            size = source.recv_into(buffer)
        in_flight.append((time.monotonic() + delay, other_end[source] if size else other_end.pop(source), buffer[:size]))

    while True:
        # Unlike poll and epoll, select waits for less than a millisecond.
        wait = max(0, in_flight[0][0] - time.monotonic()) if in_flight else None
        for ready in select.select([*listeners, *other_end], [], [], wait)[0]:
            (accept if ready in listeners else receive)(ready)
        while in_flight and in_flight[0][0] <= time.monotonic():
            _, target, data = in_flight.popleft()
            with contextlib.suppress(OSError):
                target.sendall(data) if data else target.shutdown(socket.SHUT_WR)


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit(__doc__)
    relay(float(sys.argv[1]) / 1000, [int(port) for port in sys.argv[2:]])
