namespace GaleLb.Cli.Tests.Import;

/// <summary>What becomes of HAProxy's rules that admit or limit clients. A rule that is lost must be reported.</summary>
public sealed class HaproxyAccessTests
{
    public static TheoryData<HaproxyWordTests.Setting> Networks =>
    [
        new()
        {
            Section = ["acl a src 10.1.0.0/16", "acl a src fd00::1", "tcp-request session silent-drop if ! a"],
            Writes = ["allow = [\"10.1.0.0/16\", \"fd00::1/128\"]"],
        },
        new() { Section = ["tcp-request connection reject unless { src 10.1.0.1 }"], Writes = ["allow = [\"10.1.0.1/32\"]"] },
        new() { Section = ["tcp-request connection reject"], Omits = ["allow ="], Notes = ["3: must be resolved: tcp-request:"] },
        new()
        {
            Section = ["tcp-request connection reject if !unknown"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection reject if !unknown !{ src 10.1.0.1 }"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection reject if !{ src 10.1.0.1"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection reject if !{ src 10.1.0.0/33 }"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection reject if !{ src 10.1.0.0/x }"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection reject if !{ src fe80::1%1 }"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection reject if !{ dst 10.1.0.1 }"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection reject unless { src 10.1.0.1 } { dst_port 80 }"],
            Omits = ["allow ="],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request content accept if !{ src 10.1.0.1 }", "tcp-request content reject"],
            Omits = ["allow ="],
            Notes = ["4: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request content accept if { req.len gt 0 }", "tcp-request content reject if !{ src 10.1.0.1 }"],
            Omits = ["allow ="],
            Notes = ["4: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection accept if { src 10.2.0.1 }", "tcp-request content reject if !{ src 10.1.0.1 }"],
            Writes = ["allow = [\"10.1.0.1/32\"]"],
        },
        new()
        {
            Section = ["tcp-request connection reject if !{ src 10.1.0.1 }", "tcp-request content reject if !{ src 10.0.0.0/8 }"],
            Writes = ["allow = [\"10.1.0.1/32\"]"],
            Notes = ["4: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request inspect-delay 5s", "tcp-request content set-var(sess.a) src", "tcp-request content capture src len 9"],
        },
        new() { Section = ["tcp-request content lua.admit"], Notes = ["3: must be resolved: tcp-request lua.admit"] },
    ];

    public static TheoryData<HaproxyWordTests.Setting> Limits =>
    [
        new()
        {
            Section = ["tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_cur ge 10 }"],
            Writes = ["client_limits = { connections = 9 }"],
        },
        new()
        {
            Section = ["tcp-request content reject if { sc0_conn_cur gt 10 }", "tcp-request session track-sc0 src"],
            Writes = ["client_limits = { connections = 10 }"],
        },
        new()
        {
            Section = ["tcp-request connection reject if { src_conn_cur gt 10 }"],
            Omits = ["client_limits"],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection reject if { sc0_conn_cur gt 10 }", "tcp-request connection track-sc0 src"],
            Omits = ["client_limits"],
            Notes = ["3: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_cur ge 1 }"],
            Omits = ["client_limits"],
            Notes = ["4: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_cur gt many }"],
            Omits = ["client_limits"],
            Notes = ["4: must be resolved: tcp-request:"],
        },
        new()
        {
            Section = ["tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_rate gt 10 }"],
            Omits = ["client_limits"],
            Notes = ["4: must be resolved: tcp-request:"],
        },
        new()
        {
            Section =
            [
                "tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_sess_cnt gt 10 }",
                "stick-table type ip size 1k store conn_rate(1s),sess_cnt",
            ],
            Omits = ["client_limits"],
            Notes = ["4: must be resolved: tcp-request:"],
        },
        new()
        {
            Section =
            [
                "tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_rate gt 25 }",
                "tcp-request connection reject if { sc0_conn_cur gt 7 }", "stick-table type ip size 1k store conn_cur,conn_rate(10s)",
            ],
            Writes = ["client_limits = { connections = 7, per_second = 3 }"],
            Notes = ["4: *admits 3 connections"],
        },
        new()
        {
            Section =
            [
                "tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_cur gt 9 }",
                "tcp-request connection reject if { sc0_conn_cur gt 5 } !{ src 10.1.0.1 }",
            ],
            Writes = ["client_limits = { connections = 9 }"],
            Notes = ["5: must be resolved: tcp-request:"],
        },
        new()
        {
            Section =
            [
                "tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_cur gt 5 }",
                "tcp-request connection reject if { sc0_conn_cur gt 50 }",
            ],
            Writes = ["client_limits = { connections = 5 }"],
        },
        new()
        {
            Section =
            [
                "tcp-request connection track-sc0 src", "tcp-request connection reject if { sc0_conn_rate gt 5 }",
                "tcp-request connection reject if { sc0_conn_rate gt 50 }", "stick-table type ip size 1k store conn_rate(1s)",
            ],
            Writes = ["client_limits = { per_second = 5 }"],
            Notes = ["4: *admits 5 connections"],
        },
    ];

    public static TheoryData<WholeFile> Backends =>
    [
        new()
        {
            Lines =
            [
                "frontend f", "bind :1", "default_backend b", "backend b", "tcp-request content reject if !{ src 10.1.0.1 }",
                "server a 10.0.0.1",
            ],
            Writes = ["allow = [\"10.1.0.1/32\"]"],
        },
    ];

    [Theory]
    [MemberData(nameof(Networks))]
    public Task Import_RuleAboutNetworks_AdmitsTheSameClientsOrIsNoted(HaproxyWordTests.Setting setting) => setting.VerifyAsync();

    [Theory]
    [MemberData(nameof(Limits))]
    public Task Import_RuleAboutCounters_HasTheSameLimitOrIsNoted(HaproxyWordTests.Setting setting) => setting.VerifyAsync();

    [Theory]
    [MemberData(nameof(Backends))]
    public Task Import_RuleOfABackend_RestrictsItsFrontend(WholeFile file) => file.VerifyAsync();
}
