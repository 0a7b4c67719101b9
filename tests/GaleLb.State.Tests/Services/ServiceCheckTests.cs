using GaleLb.State.Commands;
using GaleLb.State.Services;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.Services;

public sealed class ServiceCheckTests
{
    private static readonly ServiceCheck Https = new() { Type = CheckType.Https };

    /// <summary>Each differs from all others, some of them in one field only.</summary>
    private static readonly ServiceCheck[] Extended =
    [
        new() { Steps = [new(CheckStepKind.Send, "AUTH {password}\r\n"), new(CheckStepKind.Expect, "+OK")], PasswordFile = "redis" },
        new() { Steps = [new(CheckStepKind.SendHex, "00ff")] },
        new() { Steps = [new(CheckStepKind.ExpectHex, "00ff")] },
        new() { Steps = [.. Enumerable.Repeat(new CheckStep(CheckStepKind.Send, new string('€', 1024)), 4)] },
        new() { Type = CheckType.Tls },
        new() { Type = CheckType.Udp },
        new() { Type = CheckType.Dns, Query = "example.com" },
        new() { Type = CheckType.Dns, Query = "example.com", QueryType = 6 },
        new() { Type = CheckType.MySql, User = "check", Query = "SELECT @@read_only", Expect = "0" },
        Https with { Expect = "up" },
        Https with { Method = "HEAD" },
        Https with { Headers = [new("A", "1"), new("B", "2")] },
        Https with { Headers = [new("A", "1\", B = \"2")] },
        Https with { User = "check" },
        Https with { CaFile = "ca.pem" },
        Https with { CertFile = "a", KeyFile = "b" },
        Https with { CertFile = "b", KeyFile = "a" },
    ];

    [Fact]
    public void Extended_EachField_IsStoredAndCompared()
    {
        foreach (ServiceCheck check in Extended)
        {
            Cluster cluster = Cluster.Bootstrapped();

            cluster.Apply(Add(check)).IsOk.Should().BeTrue("{0} is valid", check);

            StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State)).Services["db"].Definition.HealthCheck.Should().Be(check);
        }

        Extended.Should().OnlyHaveUniqueItems();
        Extended.Select(check => check.ToString()).Should().OnlyHaveUniqueItems("replicas compare these texts");
    }

    [Fact]
    public void Extended_AtStateVersion6_IsRefusedAsItsReleaseDoes()
    {
        foreach (ServiceCheck check in Extended)
        {
            byte[] bytes = CommandCodec.Encode(new CommandEnvelope(Add(check)), CommandCodec.LastUntagged);

            Add(check).Definition.For(6).Should().BeNull();
            FluentActions.Invoking(() => CommandCodec.Decode(bytes, 6)).Should().Throw<InvalidDataException>()
                .WithMessage($"*a type of check*{0x80 + (int)check.Type}*");
        }
    }

    [Fact]
    public void Check_WithoutLaterFields_KeepsItsBytesAndItsText()
    {
        ServiceCheck check = new() { Port = 0x0101, Send = "{password}\r\n", Expect = "\"", Fall = 5 };

        Add(check).Definition.StateVersionMin.Should().Be(6);
        check.Check().Should().BeNull();
        check.ToString().Should().Be("type = \"tcp\", port = 257, send = \"{password}\r\n\", expect = \"\"\", fall = 5");
        Convert.ToHexStringLower(CommandCodec.Encode(new CommandEnvelope(Add(check)), CommandCodec.LastUntagged)).Should().EndWith(
            "08" + "00" + "0101" + "01002f" + "0000" + "01" + "c8008f010000" + "0c007b70617373776f72647d0d0a" + "010022"
            + "d007000000000000" + "e803000000000000" + "0205");
    }

    [Fact]
    public void Headers_InAnotherOrder_AreTheSameCheck() =>
        (Https with { Headers = [new("A", "1"), new("B", "2")] }).Should().Be(Https with { Headers = [new("B", "2"), new("A", "1")] });

    [Theory]
    [InlineData("/etc/shadow")]
    [InlineData("../replica.key")]
    [InlineData("..")]
    [InlineData("a/b")]
    [InlineData("a\0")]
    public void Files_OutsideTheDirectoryOfSecrets_AreRefused(string name)
    {
        (string Field, ServiceCheck Check)[] checks =
        [
            ("check.password_file", Https with { User = "u", PasswordFile = name }),
            ("check.ca_file", Https with { CaFile = name }),
            ("check.cert_file", Https with { CertFile = name, KeyFile = "k" }),
            ("check.key_file", Https with { CertFile = "c", KeyFile = name }),
        ];
        foreach ((string field, ServiceCheck check) in checks)
        {
            Add(check).Definition.Check()!.Value.Field.Should().Be(field);
            Cluster.Bootstrapped().Apply(Add(check)).IsOk.Should().BeFalse();
        }
    }

    [Theory]
    [InlineData("200", true)]
    [InlineData("100-599", true)]
    [InlineData("99", false)]
    [InlineData("99-200", false)]
    [InlineData("200-600", false)]
    [InlineData("200-x", false)]
    [InlineData("300-200", false)]
    [InlineData("200-300-400", false)]
    public void StatusRange_Text_IsOneStatusOrARange(string text, bool isValid) => StatusRange.TryParse(text, out _).Should().Be(isValid);

    [Theory]
    [InlineData(CheckType.Tcp, "", false)]
    [InlineData(CheckType.Tcp, "AUTH", true)]
    [InlineData(CheckType.MySql, "", true)]
    [InlineData(CheckType.Udp, "AUTH", false)]
    public void MayLogIn_AtADatabaseOrByADialogueOverTcp(CheckType type, string send, bool mayLogIn) =>
        new ServiceCheck { Type = type, Send = send }.MayLogIn.Should().Be(mayLogIn);

    [Fact]
    public void Replace_OnlyTheFallbackOfTheCheck_KeepsTheResults()
    {
        Cluster cluster = Cluster.Bootstrapped();
        ServiceCheck check = new() { Port = 82 };
        cluster.Apply(new ReplaceService(Cluster.Web with { HealthCheck = check })).IsOk.Should().BeTrue();

        cluster.WithRoutable(1).Apply(new ReplaceService(Cluster.Web with { HealthCheck = check with { FallbackPort = 81 } }))
            .IsOk.Should().BeTrue();

        cluster.State.Services["web"].Pending.Should().BeNull();
    }

    private static AddService Add(ServiceCheck check) => new(Cluster.Service("db", 5432) with { HealthCheck = check });
}
