namespace GaleLb.Cli.Tests.Import;

/// <summary>What becomes of the commands and options of ipvsadm.</summary>
public sealed class IpvsadmWordTests
{
    public static TheoryData<Script> Scripts =>
    [
        new() { Lines = ["-A --sctp-service 203.0.113.1:80"], Notes = ["3: must be resolved: SCTP"] },
        new() { Lines = ["-A -t 203.0.113.1:0 -p"], Notes = ["3: must be resolved: a service for all ports"] },
        new() { Lines = ["-A -t lb.example:80"], Notes = ["3: must be resolved: lb.example is not an IP address"] },
        new() { Lines = ["-a -t 203.0.113.1:80 -r 10.0.0.2"], Notes = ["3: must be resolved: -a: expected -A"] },
        new() { Lines = ["modprobe ip_vs", "ipvsadm -Ln # shows the result"], Notes = ["3: modprobe"] },
        new()
        {
            Lines = ["-C", "-A -t 203.0.113.1:80 -s rr", "-a -t 203.0.113.1:80 -r 10.0.0.2"],
            Writes = ["name = \"tcp-80\""],
            Omits = ["name = \"tcp-1\""],
        },
        new() { Lines = ["-A -t 203.0.113.1:80 -s sh -b sh-fallback,sh-port", "-a -t 203.0.113.1:80 -r 10.0.0.2"], Omits = ["hash"] },
        new()
        {
            Lines = ["-A -t 203.0.113.1:80 -p -s rr -M 255.255.255.255", "-a -t 203.0.113.1:80 -r 10.0.0.2"],
            Writes = ["persistence = \"6m\"", "persistence_during_drain = true"],
            Omits = ["persistence_prefix"],
        },
        new() { Lines = ["-A -t [fd::1]:80 -s rr -p 9 -M 24", "-a -t [fd::1]:80 -r [fd::2]"], Writes = ["persistence_prefix6 = 24"] },
        new() { Lines = ["-A -u 203.0.113.1:514 -s rr -o", "-a -u 203.0.113.1:514 -r 10.0.0.2"], Writes = ["per_datagram = true"] },
        new() { Lines = ["-A -t 203.0.113.1:80 -s rr -p 0", "-a -t 203.0.113.1:80 -r 10.0.0.2 -y 0"], Omits = ["persistence"] },
        new()
        {
            Lines = ["-A -t 203.0.113.1:80 -s rr", "-a -t 203.0.113.1:80 -r 10.0.0.2 -i --tun-type gre"],
            Writes = ["forwarding = \"l3\""],
            Notes = ["4: must be resolved: tunnel type gre"],
        },
        new()
        {
            Lines = ["-a -t 198.51.100.1:1 -r 10.0.0.2 -m"],
            Notes = ["3: must be resolved: this server has another forwarding method"],
        },
        new() { Lines = ["-a -t 198.51.100.1:1 -r 10.0.0.2 -g stray"], Notes = ["3: must be resolved: stray: galectl does not know"] },
        new()
        {
            Lines = ["-A -u 203.0.113.1:443 -s rr", "-a -u 203.0.113.1:443 -r 10.0.0.2 -m", "-a -u 203.0.113.1:443 -r 10.0.0.3 -m"],
            Writes = ["hash = \"source\"", "idle_timeout = \"5m\""],
            Omits = ["scheduler"],
            Notes = ["3: NAT", "3: UDP port 443"],
        },
    ];

    public static TheoryData<WholeFile> Files =>
    [
        new()
        {
            Lines =
            [
                "/sbin/ipvsadm --add-service --tcp-service=203.0.113.1:80 --scheduler=sh",
                "/sbin/ipvsadm --add-server --tcp-service 203.0.113.1:80 --real-server 10.0.0.1",
            ],
            Writes = ["hash = \"source\"", "ip = \"10.0.0.1\""],
        },
    ];

    [Theory]
    [MemberData(nameof(Scripts))]
    public Task Import_Command_IsConvertedOrNoted(Script script) => script.VerifyAsync();

    [Theory]
    [MemberData(nameof(Files))]
    public Task Import_ShellScriptWithLongOptions_IsRecognized(WholeFile file) => file.VerifyAsync();

    public sealed class Script : ImportCase
    {
        /// <summary>Lines from line 3 on, after a service with one server.</summary>
        public string[] Lines { get; init; } = [];

        protected override string[] Input => ["-A -t 198.51.100.1:1 -s rr", "-a -t 198.51.100.1:1 -r 10.0.0.1", .. Lines];
    }
}
