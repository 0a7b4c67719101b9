namespace GaleLb.Cli.Tests.Import;

/// <summary>Which services log their connections after an import.</summary>
public sealed class ImportedLogTests
{
    public static TheoryData<WholeFile> Files =>
    [
        new()
        {
            Lines =
            [
                "global", "log /dev/log local0", "defaults", "log global", "option tcplog", "listen a", "bind :1", "server a 10.0.0.1",
            ],
            Writes = ["log_connections = true"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1", "log stdout local0 info notice"],
            Writes = ["log_connections = true"],
        },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1", "log global", "option dontlog-normal"],
            Writes = ["log_connections = true"],
            Notes = ["1: option dontlog-normal"],
        },
        new() { Lines = ["listen a", "bind :1", "server a 10.0.0.1", "option tcplog"], Omits = ["log_connections"] },
        new() { Lines = ["defaults", "log global", "listen a", "bind :1", "server a 10.0.0.1", "no log"], Omits = ["log_connections"] },
        new()
        {
            Lines = ["global", "log /dev/log local0 notice", "listen a", "bind :1", "server a 10.0.0.1", "log global"],
            Omits = ["log_connections"],
        },
        new() { Lines = ["access_log a b;", "server { listen 1; proxy_pass 10.0.0.1:2; }"], Writes = ["log_connections = true"] },
        new() { Lines = ["access_log a b;", "server { listen 1; access_log off; proxy_pass 10.0.0.1:2; }"], Omits = ["log_connections"] },
        new()
        {
            Lines = ["server { listen 1; access_log a b if=$c; proxy_pass 10.0.0.1:2; }"],
            Writes = ["log_connections = true"],
            Notes = ["1: access_log"],
        },
        new() { Lines = ["server { listen 1; access_log syslog:server=a b; proxy_pass 10.0.0.1:2; }"], Notes = ["1: access_log"] },
        new() { Lines = ["global", "log logs local0", "listen a", "bind :1", "server a 10.0.0.1", "log global"], Notes = ["3: log logs"] },
        new()
        {
            Lines = ["listen a", "bind :1", "server a 10.0.0.1", "log 127.0.0.1 local0", "option logasap", "log-format %B"],
            Notes = ["1: option logasap", "6: log-format"],
        },
    ];

    [Theory]
    [MemberData(nameof(Files))]
    public Task Import_Log_IsOnWhereItWas(WholeFile file) => file.VerifyAsync();
}
