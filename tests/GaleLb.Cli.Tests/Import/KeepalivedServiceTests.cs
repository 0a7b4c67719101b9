namespace GaleLb.Cli.Tests.Import;

/// <summary>Which services result from keepalived's virtual servers and their groups.</summary>
public sealed class KeepalivedServiceTests
{
    public static TheoryData<Group> Groups =>
    [
        new() { Entries = ["203.0.113.254-255 80"], Writes = ["addresses = [\"203.0.113.254\", \"203.0.113.255\"]"] },
        new() { Entries = ["2001:db8::1ff-200 80"], Writes = ["addresses = [\"2001:db8::1ff\", \"2001:db8::200\"]"] },
        new()
        {
            Entries = ["203.0.113.255-256 80"],
            Omits = ["port = 80"],
            Notes = ["2: must be resolved: *is not an IP address or a range"],
        },
        new() { Entries = ["203.0.113.9-1 80"], Omits = ["port = 80"], Notes = ["2: must be resolved: *is not an IP address or a range"] },
        new() { Entries = ["203.0.113.1-65 80"], Omits = ["port = 80"], Notes = ["2: must be resolved: *a range of at most 64"] },
        new() { Entries = ["203.0.113.0-x 80"], Omits = ["port = 80"], Notes = ["2: must be resolved: *is not an IP address or a range"] },
        new()
        {
            Entries = ["203.0.113.1-2-3 80"],
            Omits = ["port = 80"],
            Notes = ["2: must be resolved: *is not an IP address or a range"],
        },
        new() { Entries = ["203.0.113.0/30 80"], Omits = ["port = 80"], Notes = ["2: must be resolved: *is not an IP address or a range"] },
        new() { Entries = ["lb.example 80"], Omits = ["port = 80"], Notes = ["2: must be resolved: lb.example is not an IP address"] },
        new() { Entries = ["203.0.113.1"], Notes = ["2: must be resolved: a service for all ports"] },
        new() { Entries = ["fwmark 7"], Notes = ["2: must be resolved: firewall mark 7"] },
    ];

    public static TheoryData<WholeFile> Files =>
    [
        new()
        {
            Lines = ["virtual_server group missing { ops }", "virtual_server 203.0.113.1 80 { real_server 10.0.0.1 80 }"],
            Notes = ["2: NAT", "1: must be resolved: there is no virtual_server_group missing"],
        },
        new()
        {
            Lines = ["virtual_server 203.0.113.1 81 { protocol SCTP }", "virtual_server 203.0.113.1 80 { real_server 10.0.0.1 80 }"],
            Omits = ["port = 81"],
            Notes = ["2: NAT", "1: must be resolved: protocol SCTP"],
        },
        new()
        {
            Lines = ["global_defs { lvs_timeouts udp 30 tcp 600 }", "virtual_server 203.0.113.1 80 { real_server 10.0.0.1 80 }"],
            Writes = ["idle_timeout = \"10m\""],
            Notes = ["2: NAT"],
        },
        new() { Lines = ["virtual_server 203.0.113.1 80 { } }"], Notes = ["1: NAT", "1: must be resolved: tcp-80 has no server"] },
        new()
        {
            Lines = ["virtual_server 203.0.113.1 53 {", "protocol UDP", "real_server 10.0.0.1 54 { TCP_CHECK { } }", "}"],
            CheckHas = ["port = 54"],
            Notes = ["1: NAT"],
        },
        new()
        {
            Lines = ["virtual_server 203.0.113.1 80 {", "lb_kind DR", "lb_algo rr", "real_server 10.0.0.1 81 { TCP_CHECK { } }", "}"],
            CheckHas = ["port = 81"],
            Omits = ["target_port", "port = 81"],
        },
    ];

    [Theory]
    [MemberData(nameof(Groups))]
    public Task Import_EntryOfAGroup_IsExpandedOrNoted(Group group) => group.VerifyAsync();

    [Theory]
    [MemberData(nameof(Files))]
    public Task Import_VirtualServer_IsConvertedOrNoted(WholeFile file) => file.VerifyAsync();

    public sealed class Group : ImportCase
    {
        /// <summary>Entries of a group, from line 2 on. A valid one with another port follows them.</summary>
        public string[] Entries { get; init; } = [];

        protected override string[] Input =>
        [
            "virtual_server_group g {", .. Entries, "198.51.100.1 1", "}",
            "virtual_server group g {", "lb_kind DR", "lb_algo rr", "real_server 10.0.0.1", "}",
        ];
    }
}
