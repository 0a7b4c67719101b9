using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.Testing;

/// <summary>Derives the values with which tests try a key from its kind, so that a new key needs no sample of its own.</summary>
internal static class KeySamples
{
    private static readonly IPAddress Address = IPAddress.Parse("10.0.0.1");
    private static readonly ImmutableArray<ClientPrefix> Networks = [new(IPAddress.Parse("10.0.0.0"), 8)];

    /// <summary>Returns the owner with each sample that it does not have yet. A result may conflict with the other keys.</summary>
    public static IEnumerable<TOwner> Changes<TOwner>(Key<TOwner> key, TOwner owner) =>
        Of(key.Kind).Where(sample => !sample.Equals(key.ValueIn(owner))).Select(sample => key.With(owner, sample));

    private static IEnumerable<object> Of(KeyKind kind) => kind switch
    {
        FlagKind or OptionalFlagKind => [false, true],
        NumberKind number => [number.Max, number.Min],
        DurationKind { AllowsForever: true } duration => [duration.MaxMs, duration.MinMs, DurationKind.Forever],
        DurationKind duration => [duration.MaxMs, duration.MinMs],
        ChoiceKind choice => choice.Choices.Select(one => (object)one.Value),
        TextKind => ["sample"],
        KeyKind<IPAddress> => [Address],
        KeyKind<ServicePorts> => [new ServicePorts(80, 90), ServicePorts.Of(80, 443)],
        KeyKind<StatusRange> => [new StatusRange(201, 204)],
        KeyKind<TargetLimits> => [new TargetLimits(true, false, Networks)],
        ListKind<string> => [ImmutableArray.Create("a", "b")],
        ListKind<IPAddress> => [ImmutableArray.Create(Address)],
        ListKind<IPEndPoint> => [ImmutableArray.Create(new IPEndPoint(Address, 53))],
        ListKind<ClientPrefix> => [Networks],
        ListKind<ListedNode> => [ImmutableArray.Create(new ListedNode("a"), new ListedNode("b", 5))],
        ListKind<CheckStep> => [ImmutableArray.Create(new CheckStep(CheckStepKind.ExpectHex, "00ff"))],
        ListKind<CheckHeader> => [ImmutableArray.Create(new CheckHeader("Accept", "text/plain"))],
        TableKind<ServiceCheck> => [ServiceCheck.Default],
        TableKind<ClientLimits> => [new ClientLimits(1, 2)],
        _ => throw new NotSupportedException($"{kind.GetType()} needs a sample in tests/Support/KeySamples.cs"),
    };
}
