using System.Net;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>A client with a raw socket that tries to make a server of the lab read its own PROXY protocol header.</summary>
internal static class HeaderForger
{
    private const string Script = """
        import ipaddress, socket, struct, sys, threading, time
        me, service = (ipaddress.ip_address(a) for a in sys.argv[1:3])
        FIN, SYN, RST, ACK, FIRST, six = 1, 2, 4, 16, 2 ** 32 - 10, me.version == 6
        addresses = (me + 75).packed + service.packed + bytes(4)
        forged = b"\r\n\r\n\0\r\nQUIT\n" + bytes([0x21, 0x21 if six else 0x11, 0, len(addresses)]) + addresses
        unexpected = b"\1\1\x13\x12" + bytes(16)  # The node discards a segment with this MD5 option.
        def attempt(name, port):
            s = socket.socket(socket.AF_INET6 if six else socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_TCP)
            def send(flags, seq, ack=0, data=b"", options=b""):
                fields = port, int(sys.argv[3]), seq % 2 ** 32, ack % 2 ** 32, 5 + len(options) // 4 << 4, flags, 65535, 0, 0
                segment = struct.pack("!HHIIBBHHH", *fields) + options + data
                total = int.from_bytes(me.packed + service.packed + struct.pack("!HH", 6, len(segment)) + segment) % 65535
                s.sendto(segment[:16] + struct.pack("!H", 65535 - total) + segment[18:], (str(service), 0))
            # Returns the node's next number after a segment with these flags, or with data if there are none.
            def receive(flags, seconds=60):
                end = time.monotonic() + seconds
                while (left := end - time.monotonic()) > 0:
                    s.settimeout(left)
                    try: tcp = s.recv(2000)[0 if six else 20:]
                    except TimeoutError: break
                    if int.from_bytes(tcp[2:4]) != port: continue
                    data = tcp[tcp[12] >> 2:]
                    if data.startswith(b"node"): sys.stdout.write(f"{name} {data.split()[1].decode()}\n")
                    if tcp[13] & flags if flags else data: return int.from_bytes(tcp[4:8]) + len(data) + bool(tcp[13] & (SYN | FIN))
            send(SYN, FIRST - 1); first = receive(SYN)
            send(ACK, FIRST, first, options=unexpected if name in ("early", "shifted") else b"")
            if name == "shifted": send(ACK, FIRST, first + len(forged), forged)
            elif name != "early": greeted = receive(0)
            if name in ("reset", "again"): send(RST, FIRST)
            if name == "again": send(SYN, FIRST - 1); first = receive(SYN)
            if name == "closed": send(FIN | ACK, FIRST, greeted); send(ACK, FIRST + 1, receive(FIN))
            if name not in ("ordinary", "shifted"): send(ACK, FIRST - len(forged), first, forged)
            receive(RST, 0.5)
        names = "ordinary", "early", "shifted", "reset", "again", "closed"
        threading.excepthook = lambda e: print("failed", repr(e.exc_value))
        for n, name in enumerate(names): threading.Thread(target=attempt, args=(name, int(sys.argv[4]) + n)).start()
        """;

    /// <summary>Returns a line for each greeting of a server: the name of the attempt, and the address that the server sees.</summary>
    public static string[] Run(Lab lab, IPAddress client, IPAddress service, int firstPort)
    {
        // The client's kernel knows nothing of these connections. Its own resets have no window.
        lab.Client.Run("nft", "add table inet raw; add chain inet raw out { type filter hook output priority 0; }; "
            + "add rule inet raw out tcp flags rst tcp window 0 drop");
        return lab.Client.Run("/usr/bin/python3", "-c", Script, $"{client}", $"{service}", $"{Lab.ServicePort}", $"{firstPort}")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries);
    }
}
