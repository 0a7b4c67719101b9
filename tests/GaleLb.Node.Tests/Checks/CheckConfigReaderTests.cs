using System.Collections.Immutable;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.Node.Checks;
using GaleLb.Rpc.V1;
using GaleLb.State.Keys;
using GaleLb.State.Services;
using Google.Protobuf;

namespace GaleLb.Node.Tests.Checks;

/// <summary>Writes the messages with the code of gale-lb. A new key of a check fails here until node.proto carries it.</summary>
public sealed class CheckConfigReaderTests
{
    /// <summary>gale-node does not take the schedule of its checks from the service, and has no fallbacks.</summary>
    private static readonly Key<ServiceCheck>[] OnlyForReplicas =
    [
        CheckKeys.Interval, CheckKeys.Timeout, CheckKeys.Rise, CheckKeys.Fall, CheckKeys.FallbackPort, CheckKeys.RefusalGrace,
        CheckKeys.PortOptional,
    ];

    public static TheoryData<string> Keys => [.. CheckKeys.All.Keys.Except(OnlyForReplicas).Select(key => key.Name)];

    [Theory]
    [MemberData(nameof(Keys))]
    public void Read_KeyWithEachTypeOfCheck_HasTheValueThatWasSent(string name)
    {
        Key<ServiceCheck> key = CheckKeys.All.Keys.Single(known => known.Name == name);
        foreach (CheckType type in Enum.GetValues<CheckType>())
        {
            ServiceCheck check = key.With(new ServiceCheck { Type = type }, SampleOf(key));
            ServiceConfig sent = new();

            CheckMessages.AddTo(sent, check);

            key.IsSetIn(check).Should().BeTrue();
            CheckConfigReader.Read(ServiceConfig.Parser.ParseFrom(sent.ToByteArray())).Should().Be(check);
        }
    }

    private static object SampleOf(Key<ServiceCheck> key) => key.Kind switch
    {
        FlagKind => key.Default is false,
        TextKind => "sample",
        NumberKind number => number.Max,
        ChoiceKind choice => choice.Choices[^1].Value,
        KeyKind<StatusRange> => new StatusRange(201, 204),
        ListKind<CheckHeader> => ImmutableArray.Create(new CheckHeader("X-B", "1"), new CheckHeader("X-A", "2")),
        ListKind<CheckStep> => Enum.GetValues<CheckStepKind>().Select(kind => new CheckStep(kind, "00ff")).ToImmutableArray(),
        _ => throw new NotSupportedException($"Add a sample for {key.Name}."),
    };
}
