using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Snapshots;

namespace GaleLb.State.Tests.History;

public sealed class EventOriginTests
{
    private const string Id = "0000000000000011";
    private static readonly MemberId Self = new(0x11);

    public static TheoryData<string, int> Released => new()
    {
        { $"leader at {Id}", 0 },
        { $"source dns at {Id}", 1 },
        { $"rest 127.0.0.1 token deploy at {Id}", 2 },
        { $"rest fe80::1%2 at {Id}", 3 },
        { $"rest  at {Id}", 4 },
        { $"reload {Id}", 5 },
        { $"replica {Id}", 6 },
    };

    private static EventOrigin[] Origins =>
    [
        "leader", "source dns", Cluster.Rest, EventOrigin.OfRequest(IPAddress.Parse("fe80::1%2"), null), EventOrigin.OfRequest(null, null),
        EventOrigin.OfFile("reload", Self), EventOrigin.OfFile("replica", Self),
    ];

    [Theory]
    [MemberData(nameof(Released))]
    public void Origin_InBothEncodings_KeepsItsFactsAndTheReleasedText(string text, int index)
    {
        EventOrigin origin = Origins[index].At(Self);

        origin.ToString().Should().Be(text);
        Stored(origin, StateVersions.OriginFields - 1).Should().Be(origin);
        Stored(origin, StateVersions.OriginFields).Should().Be(origin);
    }

    [Theory]
    [InlineData("", OriginKind.Other)]
    [InlineData("leader at 11", OriginKind.Other)]
    [InlineData("leader at 0000000000000000", OriginKind.Other)]
    [InlineData($"at {Id}", OriginKind.Other)]
    [InlineData("reload 11", OriginKind.Other)]
    [InlineData($"reload {Id} at {Id}", OriginKind.Other)]
    [InlineData("leader, in part", OriginKind.PartialBootstrap)]
    [InlineData($"leader, in part at {Id}", OriginKind.Other)]
    [InlineData("rest", OriginKind.Other)]
    [InlineData($"rest at {Id}", OriginKind.Request)]
    [InlineData("rest of it", OriginKind.Request)]
    public void FromReleasedText_AnyText_IsWrittenBackAndMeansWhatItMeantToTheRules(string text, OriginKind kind)
    {
        EventOrigin origin = EventOrigin.FromReleasedText(text);

        (origin.ToString(), origin.Kind).Should().Be((text, kind));
    }

    [Fact]
    public void Fields_SourceThatReadsLikeAnotherOrigin_StaysAText() =>
        Stored($"rest 10.0.0.1 at {Id}", StateVersions.OriginFields).Should().Be(new EventOrigin($"rest 10.0.0.1 at {Id}"));

    [Fact]
    public void At_KnownReplicaOrNoRoomOrAPartialBootstrap_KeepsTheText()
    {
        EventOrigin[] origins = [Cluster.Rest.At(new MemberId(0x12)), new string('x', CommandEnvelope.OriginMax), Bootstrap.PartialOrigin];

        origins.Select(origin => origin.At(Self).ToString()).Should().Equal(origins.Select(origin => origin.ToString()));
    }

    /// <summary>Returns the origin after its way through a command and a snapshot.</summary>
    private static EventOrigin Stored(EventOrigin origin, uint version)
    {
        Cluster cluster = Cluster.BootstrappedAt(version);
        cluster.Apply(new CommandEnvelope(new RemoveService("web")) { Origin = origin }).IsOk.Should().BeTrue();
        return StateSnapshotCodec.Decode(StateSnapshotCodec.Encode(cluster.State)).Events[^1].Origin;
    }
}
