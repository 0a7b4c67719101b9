using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Texts;

namespace GaleLb.State.Tests.Commands;

public sealed class CommandCodecTests
{
    [Fact]
    public void Samples_CoverEveryKind() =>
        CommandSamples.All.Select(c => c.Kind).Distinct().Order().Should().Equal(Enum.GetValues<CommandKind>());

    [Theory]
    [MemberData(nameof(CommandSamples.Encodings), MemberType = typeof(CommandSamples))]
    public void Decode_Encoded_IsTheSameCommand(int sample, uint version)
    {
        CommandEnvelope envelope = Envelope(CommandSamples.All[sample]);

        byte[] bytes = CommandCodec.Encode(envelope, version);
        CommandEnvelope decoded = CommandCodec.Decode(bytes);

        decoded.Should().BeEquivalentTo(envelope, o => o.RespectingRuntimeTypes().ComparingByMembers<Command>());
        CommandCodec.Encode(decoded, version).Should().Equal(bytes);
    }

    [Theory]
    [MemberData(nameof(CommandSamples.Encodings), MemberType = typeof(CommandSamples))]
    [Trait("Category", "Extended")]
    public void Decode_AnyTruncation_IsRefused(int sample, uint version)
    {
        byte[] bytes = CommandCodec.Encode(Envelope(CommandSamples.All[sample]), version);

        for (int length = 0; length < bytes.Length; length++)
            Assert.Throws<InvalidDataException>(Decoding(bytes[..length]));
        Decoding([.. bytes, 0]).Should().Throw<InvalidDataException>().WithMessage("*1 bytes too many*");
    }

    [Theory]
    [MemberData(nameof(CommandSamples.Encodings), MemberType = typeof(CommandSamples))]
    [Trait("Category", "Extended")]
    public void Decode_AnyFlippedByte_IsRefusedOrCanonical(int sample, uint version)
    {
        Command command = CommandSamples.All[sample];
        byte[] bytes = CommandCodec.Encode(Envelope(command), version);
        for (int i = 0; i < bytes.Length * 8; i++)
        {
            byte[] flipped = [.. bytes];
            flipped[i / 8] ^= (byte)(1 << (i % 8));
            CommandEnvelope decoded;
            try
            {
                decoded = CommandCodec.Decode(flipped);
            }
            catch (InvalidDataException)
            {
                continue;
            }

            if (!CommandCodec.Encode(decoded, version).AsSpan().SequenceEqual(flipped))
                Assert.Fail($"{command.Kind} with bit {i} flipped is accepted and has another encoding");
        }
    }

    [Theory]
    [InlineData(7, 2, "command, offset 1: format version 1 expected, 2 found.")]
    [InlineData(7, 9, "command, offset 1: format version 1 expected, 9 found.")]
    [InlineData(8, 0, "command, offset 1: format version 2 expected, 0 found.")]
    [InlineData(8, 3, "command, offset 1: format version 2 expected, 3 found.")]
    public void Decode_OtherVersion_NamesBoth(uint stateVersion, byte format, string message)
    {
        byte[] bytes = CommandCodec.Encode(Envelope(new UnbanNode("n")), CommandCodec.LastUntagged);
        bytes[0] = format;

        Assert.Throws<InvalidDataException>(() => CommandCodec.Decode(bytes, stateVersion)).Message.Should().Be(message);
    }

    [Fact]
    public void Encode_BatchInABatch_IsRefused()
    {
        Action encoding = () => CommandCodec.Encode(Envelope(new Batch([new Batch([])])), CommandCodec.LastUntagged);

        encoding.Should().Throw<ArgumentException>();
    }

    [Fact]
    public void Pack_LargeCommands_MakesEntriesOfAMegabyteAtMost()
    {
        string[] services = [.. Enumerable.Range(0, NodeDescription.ServicesMax)
            .Select(n => $"{n:D3}".PadRight(NameRules.ShortNameMax, 'x'))];
        ImmutableArray<Command> commands =
            [.. Enumerable.Range(0, 260).Select(
                n => new NodeRegister($"n{n}", LogIndex.Zero, Cluster.At("10.0.0.1", services: services), Serving: true))];

        Command[] entries = [.. Batch.Pack(commands)];

        entries.Should().HaveCountLessThan(11);
        entries.Max(e => CommandCodec.Encode(
            new CommandEnvelope(e), CommandCodec.LastUntagged).Length).Should().BeLessThan((1 << 20) + 100);
        entries.Cast<Batch>().SelectMany(b => b.Commands).SequenceEqual(commands).Should().BeTrue();
    }

    [Fact]
    public void Stamp_EncodedCommand_ReplacesItsTimesOnly()
    {
        CommandEnvelope envelope = Envelope(new UnbanNode("n"));

        byte[] stamped = CommandCodec.Stamp(CommandCodec.Encode(envelope, CommandCodec.LastUntagged), new LogTime(99), 77);

        CommandCodec.Decode(stamped).Should().Be(envelope with { LogTime = new LogTime(99), WallTimeMs = 77 });
    }

    [Fact]
    public void Stamp_TooFewBytes_IsRefused()
    {
        Action stamping = () => CommandCodec.Stamp(new byte[17], default, 0);

        stamping.Should().Throw<InvalidDataException>();
    }

    [Fact]
    public void AnswerDecode_Encoded_IsTheSameAndEveryTruncationIsRefused()
    {
        CommandAnswer item = new(new LogIndex(4), CommandOutcome.Conflict, "held", "address", []);
        CommandAnswer answer = new(new LogIndex(4), CommandOutcome.Ok, "", "", [item, item]);

        byte[] bytes = CommandAnswerCodec.Encode(answer);

        CommandAnswerCodec.Decode(bytes).Should().BeEquivalentTo(answer);
        for (int length = 0; length < bytes.Length; length++)
            bytes[..length].Invoking(b => CommandAnswerCodec.Decode(b)).Should().Throw<InvalidDataException>();
    }

    [Theory]
    [InlineData("03" + "901f")]
    [InlineData("11" + "00000000")]
    [InlineData("21" + "000000000100")]
    [InlineData("41" + "0000000000000000")]
    [InlineData("81" + "00000000" + "010000" + "0000000000000000" + "00")]
    public void Decode_FlagOfAServiceWithItsDefaultValue_IsRefused(string flagsAndValue)
    {
        byte[] plain = CommandCodec.Encode(new(new AddService(Cluster.Web with { TargetPortSet = true })), CommandCodec.LastUntagged);

        Assert.Throws<InvalidDataException>(() => CommandCodec.Decode([.. plain[..^1], .. Convert.FromHexString(flagsAndValue)]))
            .Message.Should().Contain("flags that add no information");
    }

    [Fact]
    public void Encode_CommandThatNoReplicaCouldRead_Throws()
    {
        UndrainNode undrain = new("a");

        Assert.Throws<ArgumentException>(() => CommandCodec.Encode(
            new(new Batch([.. Enumerable.Repeat(undrain, Batch.CommandsMax + 1)])), CommandCodec.LastUntagged));
        Assert.Throws<ArgumentException>(() => CommandCodec.Encode(
            new(new ChangeSourceNode("", "db", default, false, undrain)), CommandCodec.LastUntagged));
    }

    [Fact]
    public void DecodeAnswer_AnotherFormat_IsRefused() =>
        Assert.Throws<InvalidDataException>(() => CommandAnswerCodec.Decode([3])).Message.Should().Contain("version 1 expected, 3 found");

    [Fact]
    public void Stamp_NoCommand_IsRefused()
    {
        byte[] bytes = CommandCodec.Encode(Envelope(new UndrainNode("a")), ClusterState.StateVersionMax);

        foreach (byte[] wrong in (byte[][])[bytes[..2], [0, .. bytes[1..]], [9, .. bytes[1..]]])
            Assert.Throws<InvalidDataException>(() => CommandCodec.Stamp(wrong, default, 0));
    }

    [Fact]
    public void Pack_LargeCommands_GetAnEntryEach()
    {
        RestoreState large = new([.. new byte[1 << 20]], Force: false);

        Batch.Pack([large, large]).Should().Equal(large, large);
    }

    private static CommandEnvelope Envelope(Command command) => new(command)
    {
        LogTime = new LogTime(12_345),
        WallTimeMs = 1_700_000_000_000,
        Origin = Cluster.Rest.At(new MemberId(0x11)),
        IdempotencyKey = command is UnbanNode ? null : "key",
        IfMatch = command is UnbanNode ? null : new LogIndex(3),
    };

    private static Action Decoding(byte[] bytes) => () => CommandCodec.Decode(bytes);

    [Theory]
    [InlineData(StateVersions.CodedAnswers - 1, 1, false)]
    [InlineData(StateVersions.CodedAnswers, 2, true)]
    public void Answer_WithoutEffect_KeepsItsCodeOnceAllReplicasReadThat(uint stateVersion, byte format, bool isKept)
    {
        CommandAnswer answer = new(default, CommandOutcome.Ok, TextCode.NotDraining, "", []);

        byte[] bytes = CommandAnswerCodec.Encode(answer, stateVersion);

        CommandAnswer read = CommandAnswerCodec.Decode(bytes);
        (bytes[0], read.HasNoEffect, read.Message).Should().Be((format, isKept, answer.Message));
    }
}
