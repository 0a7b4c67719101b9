using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Keys;

public sealed class TaggedFormatTests
{
    private const uint Untagged = 7, Tagged = 8;

    /// <summary>The bytes of an empty envelope and the kind of its command.</summary>
    private const int HeaderBytes = 22;

    private static readonly NodeSource Source = new("db", "db.example", [], 0, 100, []) { UsesMachineServers = true };

    [Fact]
    public void Encode_Service_HasTheDocumentedBytes() =>
        BodyOf(new AddService(Cluster.Service("web", 80) with { Protocol = Protocol.Udp }))
            .Should().Be("010300776562" + "0350005000" + "0411" + "00");

    [Fact]
    public void Encode_NodeHealth_HasPinnedTagsAndDefaults()
    {
        (string Property, object Default)[] byTag =
        [
            ("ChecksBeforeRouting", 3), ("ChecksTimeoutMs", 5_000L), ("BlackListAfterFails", 5), ("BlackListExpiryMs", 300_000L),
            ("MinRoutable", 0), ("MaxEjectSharePermille", 500), ("FlowGraceMs", 30_000L), ("ForgetAfterMs", 86_400_000L),
        ];
        NodeHealthSettings omitted = Decode(Encode(new StageSettings(new(new(), [])))).NodeHealth;

        typeof(NodeHealthSettings).GetProperties().Where(p => p.CanWrite).Select(p => (p.Name, p.GetValue(omitted)!))
            .Should().BeEquivalentTo(byTag, "each property needs a field in DefinitionFormats, and stored records omit its default");
        for (int i = 0; i < byTag.Length; i++)
        {
            NodeHealthSettings health = new();
            typeof(NodeHealthSettings).GetProperty(byTag[i].Property)!.SetValue(health, 300);
            StageSettings command = new(new(health, []));

            BodyOf(command).Should().Be($"01{i + 1:x2}ac020000");
            Decode(Encode(command)).NodeHealth.Should().Be(health);
        }
    }

    [Fact]
    public void Encode_Settings_HasPinnedTagsAndDefaults()
    {
        const string one = "01000000";
        StageSettings command = new(new(new(), [ServiceKeys.All.Blank])
        {
            Nodes = [NodeKeys.Defined.Blank],
            Sources = [NodeKeys.Source.Blank],
            Pools = [new("p", [])],
        });

        BodyOf(new StageSettings(new(new(), []))).Should().Be("00");
        BodyOf(command).Should().Be($"02{one}00" + $"03{one}0000" + $"04{one}0000" + $"05{one}01007000000000" + "00");
        BodyOf(new StageSettings(Decode(Encode(command)))).Should().Be(BodyOf(command));
        typeof(ClusterSettings).GetProperties().Count(p => p.CanWrite).Should().Be(6, "each property needs a field in DefinitionFormats");
        FloatingKeys.All.Stored.Select(key => $"{key.Tag} {key.Name}").Should().Equal(
            "1 name", "2 addresses", "3 prefer", "4 failback", "5 unit", "6 process", "7 check", "8 if_all_fail", "9 start_time",
            "10 programs", "11 program_timeout", "12 wait_after_failure");
    }

    [Theory]
    [InlineData("fe01", "tag 254 is unknown")]
    [InlineData("0f02" + "0f03", "tag 15 is unknown in this state version, or out of order")]
    [InlineData("0f02" + "0c01", "tag 12 is unknown in this state version, or out of order")]
    [InlineData("0f01", "tag 15 has its default")]
    [InlineData("0d00000000", "tag 13 has its default")]
    [InlineData("14" + "1602" + "00", "tag 22 has its default")]
    [InlineData("0f828004", "a value that it cannot have")]
    [InlineData("0407", "a value that it cannot have")]
    [InlineData("0b00", "a value that it cannot have")]
    [InlineData("0f8200", "shortest form")]
    [InlineData("11ffffffffffffffffff02", "at most 64 bits")]
    public void Decode_FieldsThatNoEncoderWrites_AreRefused(string fields, string error)
    {
        byte[] bytes = [.. Encode(new AddService(Cluster.Web))[..^1], .. Convert.FromHexString(fields), 0];

        Assert.Throws<InvalidDataException>(() => CommandCodec.Decode(bytes)).Message.Should().Contain(error);
    }

    [Theory]
    [InlineData(Untagged, 1)]
    [InlineData(Tagged, 2)]
    public void Decode_EitherFormatAtVersion8_IsAccepted(uint encodedAt, byte format)
    {
        byte[] bytes = CommandCodec.Stamp(Encode(new AddService(Cluster.Web), encodedAt), default, 1);

        bytes[0].Should().Be(format);
        CommandCodec.Decode(bytes, Tagged).Command.Should().Be(new AddService(Cluster.Web));
    }

    [Fact]
    public void Apply_KeyRepeatedAfterTheRaise_GetsTheFirstAnswer()
    {
        Cluster cluster = Cluster.BootstrappedAt(Untagged);
        CommandEnvelope request = Keyed(new AddService(Cluster.Service("db", 5432) with { SlowStartMs = 1_000 }));
        CommandAnswer first = cluster.Apply(request);
        cluster.Apply(new RaiseStateVersion(Tagged)).IsOk.Should().BeTrue();

        first.IsOk.Should().BeTrue();
        cluster.Apply(request).Should().BeEquivalentTo(first);
        cluster.Apply(Keyed(new AddService(Cluster.Service("db", 5432)))).Field.Should().Be("idempotency_key");
    }

    [Fact]
    public void Apply_KeyRepeatedWithOtherLimits_IsRefused()
    {
        Cluster cluster = Cluster.Bootstrapped();
        cluster.Apply(Keyed(Stage(Source))).IsOk.Should().BeTrue();

        cluster.Apply(Keyed(Stage(Source with { Limits = new(true, false, []) }))).Field.Should().Be("idempotency_key");
    }

    [Fact]
    public void Apply_KeyWithAValueThatOnlyTagsCanCarry_IsAnsweredWithInvalid()
    {
        Command[] commands =
        [
            new ReplaceService(Cluster.Web with { SlowStartMs = -1 }), Stage(Source with { Weight = 0x8000 }),
            new StageSettings(new(new() { ForgetAfterMs = -1 }, [Cluster.Web])),
        ];

        foreach (Command command in commands)
            Cluster.Bootstrapped().Apply(Keyed(command)).Outcome.Should().Be(CommandOutcome.Invalid);
    }

    [Theory]
    [InlineData(Untagged)]
    [InlineData(Tagged)]
    public void Apply_LowestNumberAsFlowGrace_IsRefused(uint version) =>
        Cluster.BootstrappedAt(version).Apply(new ReplaceService(Cluster.Web with { FlowGraceMs = long.MinValue }))
            .Field.Should().Be("flow_grace");

    [Fact]
    public void FindLaterKey_SourceWithLimits_NamesThemBeforeVersion8()
    {
        StageSettings limited = Stage(Source with { Limits = new(true, false, []) });

        CommandCodec.FindLaterKey(limited, Untagged).Should().Be("limits");
        CommandCodec.FindLaterKey(new Batch([limited]), Untagged).Should().Be("limits");
        CommandCodec.FindLaterKey(limited, Tagged).Should().BeNull();
        CommandCodec.FindLaterKey(Stage(Source), 1).Should().BeNull("the encoding without tags can express it");
        Assert.Throws<ArgumentException>(() => Encode(limited, Untagged));
    }

    private static StageSettings Stage(NodeSource source) => new(new(new(), [Cluster.Web]) { Sources = [source] });

    private static CommandEnvelope Keyed(Command command) => new(command) { IdempotencyKey = "key" };

    private static byte[] Encode(Command command, uint version = Tagged) =>
        CommandCodec.Encode(new CommandEnvelope(command) { Origin = "" }, version);

    private static ClusterSettings Decode(byte[] bytes) => ((StageSettings)CommandCodec.Decode(bytes).Command).Settings;

    private static string BodyOf(Command command) => Convert.ToHexStringLower(Encode(command).AsSpan(HeaderBytes));
}
