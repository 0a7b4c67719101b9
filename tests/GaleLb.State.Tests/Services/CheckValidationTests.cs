using GaleLb.State.Services;

namespace GaleLb.State.Tests.Services;

public sealed class CheckValidationTests
{
    private static readonly ServiceCheck Tcp = new(), Http = new() { Type = CheckType.Http }, Tls = new() { Type = CheckType.Tls };
    private static readonly ServiceCheck Dns = new() { Type = CheckType.Dns, Query = "." };
    private static readonly ServiceCheck MySql = new() { Type = CheckType.MySql, User = "check" };
    private static readonly string Longest = new('A', ServiceCheck.TextMax);

    [Fact]
    public void Check_Requests_AcceptsOnlyWhatHttpCanCarry()
    {
        Accepts(Http with { Path = "/a?b=~", Host = "a_b-1.example", StatusFirst = 100, StatusLast = 599, DrainStatus = 599 });
        foreach (string path in new[] { "", "up", "/a b", "/ä", "/" + Longest })
            Refuses(Http with { Path = path }, "path: a path that begins with /*");
        foreach (string host in new[] { "example.com:80", Longest[..254] })
            Refuses(Http with { Host = host }, "host: a host name expected*");
        foreach (string method in new[] { "", "get", Longest[..33] })
            Refuses(Http with { Method = method }, "method: a method in capital letters*");
        Refuses(Http with { Method = "HEAD", Expect = "up" }, "expect: the answer to HEAD has no body*");
        Refuses(Http with { User = "a\n" }, "user: a name without control characters expected");
        Refuses(Http with { User = "a:b" }, "user: a name without ':' expected");
        Accepts(MySql with { User = "a:b" });
    }

    [Fact]
    public void Check_PostgreSql_RefusesKeysWithoutEffect()
    {
        ServiceCheck check = new() { Type = CheckType.PostgreSql, User = "check" };
        check.StateVersionMin.Should().Be(StateVersions.PostgreSqlChecks);
        Accepts(check with { Database = "shop", PasswordFile = "p", Query = "SELECT\n1", Expect = "1" });
        Accepts(check with { Login = false, Tls = true, Host = "db", CaFile = "ca" });
        Refuses(check with { User = "" }, "user: *");
        Refuses(check with { Expect = "1" }, "expect: it needs query*");
        Refuses(check with { CaFile = "ca" }, "ca_file: it needs tls = true");
        Refuses(check with { Send = "a" }, "type: send is for *");
        Refuses(check with { Login = false, Query = "SELECT 1" }, "query: *login = false*");
        Refuses(check with { Login = false, PasswordFile = "p" }, "password_file: *login = false*");
        Refuses(check with { Database = "a\0options" }, "database: *");
        Refuses(check with { Query = "a\0" }, "query: *zero byte*");
        Refuses(MySql with { Tls = true }, "type: tls is for the types \"postgresql\" and \"grpc\", not for \"mysql\"");
    }

    [Fact]
    public void Check_Grpc_RefusesKeysWithoutEffect()
    {
        ServiceCheck check = new() { Type = CheckType.Grpc };
        check.StateVersionMin.Should().Be(StateVersions.GrpcChecks);
        Accepts(check with { Service = "shop.Orders", Host = "api" });
        Accepts(check with { Tls = true, CaFile = "ca", CertFile = "c", KeyFile = "k" });
        Refuses(check with { CaFile = "ca" }, "ca_file: it needs tls = true");
        Refuses(check with { Expect = "SERVING" }, "type: expect is for *");
        Refuses(check with { PasswordFile = "p" }, "type: password_file is for *");
        Refuses(check with { Service = "a\n" }, "service: *");
        Refuses(MySql with { Service = "a" }, "type: service is for the type \"grpc\", not for \"mysql\"");
    }

    [Theory]
    [InlineData(2_000, 2_000, StateVersions.Checks)]
    [InlineData(2_000, 2_001, StateVersions.LongCheckTimeouts)]
    [InlineData(999, 1_000, StateVersions.LongCheckTimeouts)]
    public void Check_TimeoutBeyondTheInterval_NeedsNewReplicasButNoNewNodes(long interval, long timeout, uint version)
    {
        ServiceCheck check = Tcp with { IntervalMs = interval, TimeoutMs = timeout };

        Accepts(check);
        (Cluster.Web with { HealthCheck = check }).StateVersionMin.Should().Be(version);
        check.IsExtended.Should().BeFalse();
    }

    [Theory]
    [InlineData(99, 200, 0, "status: * not 99-200")]
    [InlineData(600, 600, 0, "status: * not 600")]
    [InlineData(300, 200, 0, "status: * not 300-200")]
    [InlineData(200, 200, 99, "drain_status: * not 99")]
    [InlineData(200, 200, 600, "drain_status: * not 600")]
    public void Check_StatusOutOfRange_IsRefused(ushort first, ushort last, ushort drain, string fault) =>
        Refuses(Http with { StatusFirst = first, StatusLast = last, DrainStatus = drain }, fault);

    [Fact]
    public void Check_Fallback_NeedsAPortAndOneKind()
    {
        ServiceCheck check = Http with { Port = 10256, FallbackPort = 30080, PortOptional = true };
        Accepts(check);
        check.StateVersionMin.Should().Be(StateVersions.CheckFallbacks);
        Refuses(check with { RefusalGraceMs = 1000 }, "refusal_grace: either *");
        Refuses(check with { FallbackPort = 0 }, "port_optional: *");
        Refuses(check with { Port = 0 }, "port: *");
    }

    [Fact]
    public void Check_Headers_AcceptsOnlyThoseThatLeaveTheRequestIntact()
    {
        Accepts(Http with { Headers = [new("X-Check", Longest), new("Authorization", "Bearer a")] });
        foreach (string name in new[] { "", "A:", Longest + "A" })
            Refuses(Http with { Headers = [new(name, "1")] }, "headers: the name of a header*");
        foreach (string value in new[] { "1\r\nB: 2", "ä", Longest + "A" })
            Refuses(Http with { Headers = [new("A", value)] }, "headers: A: at most 1024 ASCII characters on one line expected");
        foreach (string name in new[] { "Connection", "content-length", "Transfer-Encoding" })
            Refuses(Http with { Headers = [new(name, "1")] }, $"headers: {name} depends on how the check sends its request*");
        Refuses(Http with { Headers = [new("A", "1"), new("a", "2")] }, "headers: a is listed twice");
        Refuses(Http with { Headers = [new("authorization", "a")], User = "u" }, "user: either user or the header*");
        Refuses(WithHeaders(17, "1"), "headers: at most 16 headers*");
        Refuses(WithHeaders(4, Longest), "headers: * with 4096 characters together expected");

        static ServiceCheck WithHeaders(int count, string value) =>
            Http with { Headers = [.. Enumerable.Range(0, count).Select(i => new CheckHeader($"H{i}", value))] };
    }

    [Fact]
    public void Check_TextsThatCannotBeStored_AreRefused()
    {
        Refuses(Tcp with { Send = Longest + "A" }, "send: at most 1024 characters expected");
        Refuses(Tcp with { Expect = "\ud800" }, "expect: Unicode text expected*");
        Refuses(MySql with { Query = Longest + "A" }, "query: at most 1024*");
        Refuses(MySql with { User = Longest + "A" }, "user: at most 1024*");
    }

    [Fact]
    public void Check_KeyOfAnotherType_NamesTheTypesThatHaveIt()
    {
        Refuses(Tcp with { Path = "up" }, "type: path is for the types \"http\" and \"https\", not for \"tcp\"");
        Refuses(Tcp with { QueryType = 28 }, "type: query_type is for the type \"dns\", not for \"tcp\"");
    }

    [Fact]
    public void Check_WrongSteps_NamesTheStepOrTheLimit()
    {
        CheckStep ping = new(CheckStepKind.Send, "PING");

        Accepts(Tcp with { Steps = [new(CheckStepKind.SendHex, "00 fF10")] });
        Refuses(Tcp with { Steps = [ping], Send = "a" }, "steps: either steps, or send and expect*");
        Refuses(Tcp with { Steps = [ping], Expect = "a" }, "steps: either steps, or send and expect*");
        Refuses(Tcp with { Steps = [.. Enumerable.Repeat(ping, 33)] }, "steps: at most 32 steps expected, not 33");
        Refuses(Tcp with { Steps = [.. Enumerable.Repeat(ping with { Text = Longest }, 5)] }, "steps: at most 4096 characters*");
        Refuses(Tcp with { Steps = [ping, ping with { Text = "" }] }, "steps: send of step 2: a text expected");
        Refuses(Tcp with { Steps = [ping with { Text = Longest + "A" }] }, "steps: send of step 1: at most 1024*");
        Refuses(Tcp with { Steps = [new(CheckStepKind.SendHex, new string('0', 3002))] }, "steps: send_hex of step 1: at most 3000*");
        foreach (string digits in new[] { " ", "0 0", "0g" })
            Refuses(Tcp with { Steps = [new(CheckStepKind.ExpectHex, digits)] }, "steps: expect_hex of step 1: pairs of hexadecimal*");
    }

    [Fact]
    public void Check_Queries_AcceptsOnlyWhatDnsCanCarry()
    {
        Accepts(Dns);
        Accepts(Dns with { Query = "_sip._udp.example.com." });
        foreach (string name in new[] { "", "a..b", "a b", Longest[..64], string.Join('.', Enumerable.Repeat(Longest[..63], 4)) })
            Refuses(Dns with { Query = name }, "query: a name that the server can resolve*");
        Refuses(Dns with { QueryType = 99 }, "query_type: a known type of record expected, not 99");
    }

    [Fact]
    public void Check_Files_MustBeCompleteAndUsed()
    {
        Accepts(Tcp with { Send = "AUTH {password}", PasswordFile = "a_b-1.txt" });
        Accepts(MySql with { PasswordFile = "p" });
        Accepts(Tls with { Verify = false });
        Accepts(Tcp with { Expect = "{password}" });
        Refuses(Tls with { CaFile = Longest[..256] }, "ca_file: the name of a file*");
        Refuses(Tls with { CaFile = "ca", Verify = false }, "ca_file: it has no effect*");
        Refuses(Tls with { KeyFile = "k" }, "cert_file: * expected together");
        Refuses(Tls with { CertFile = "c" }, "key_file: * expected together");
        Refuses(Tls with { Expect = "{password}" }, "expect: * can only be sent*");
        Refuses(Tls with { Steps = [new(CheckStepKind.Expect, "{password}")] }, "steps: * can only be sent*");
        Refuses(Tls with { Send = "{password}" }, "password_file: a file is expected*");
        Refuses(Tls with { PasswordFile = "p" }, "password_file: it is not used*");
    }

    [Theory]
    [InlineData(99, 10, 1, 1, "interval")]
    [InlineData(3_600_001, 10, 1, 1, "interval")]
    [InlineData(100, 9, 1, 1, "timeout")]
    [InlineData(100, 3_600_001, 1, 1, "timeout")]
    [InlineData(100, 100, 0, 1, "rise")]
    [InlineData(100, 100, 101, 1, "rise")]
    [InlineData(100, 10, 1, 0, "fall")]
    [InlineData(100, 10, 100, 101, "fall")]
    public void Check_TimeOrCountOutOfRange_IsRefused(long interval, long timeout, byte rise, byte fall, string field) =>
        Refuses(Tcp with { IntervalMs = interval, TimeoutMs = timeout, Rise = rise, Fall = fall }, $"{field}: * to * expected, not *");

    /// <summary>The stored answer to the change of a group has this field, so all releases must name the same one.</summary>
    [Fact]
    public void Check_TwoFaults_NamesTheFieldThatReleasesName()
    {
        Refuses(Tcp with { Path = "/ready", Rise = 0 }, "type: *");
        Refuses(Tcp with { CaFile = "../ca" }, "type: *");
        Refuses(Tcp with { TimeoutMs = 3_600_001, Fall = 0 }, "timeout: *");
        (Cluster.Web with { BackupNodes = ["*"], SlowStartMs = 1 }).Check()!.Value.Field.Should().Be("backup_nodes");
        (Cluster.Web with { Failback = false, IdleTimeoutMs = 1 }).Check()!.Value.Field.Should().Be("failback");
    }

    private static void Accepts(ServiceCheck check) => check.Check().Should().BeNull();

    private static void Refuses(ServiceCheck check, string fault) =>
        $"{check.Check()?.Field}: {check.Check()?.Message}".Should().Match(fault);
}
