using System.Collections.Immutable;
using System.Security.Cryptography;
using GaleLb.State.Commands;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Rules;
using GaleLb.State.Settings;

namespace GaleLb.State.Snapshots;

/// <summary>
/// Encodes and decodes a whole state (docs/internals/state-format.md). Equal states have equal bytes, and no other bytes can be decoded.
/// </summary>
public static partial class StateSnapshotCodec
{
    private const byte FormatVersion = 1;

    /// <summary>The fields of format version 1, followed by <see cref="OwnershipFormat"/>. From state version 7 on.</summary>
    private const byte OwnershipFormatVersion = 2;

    /// <summary>The first one, followed by that part if it is needed, and by <see cref="PoolFormat"/>. From state version 7 on.</summary>
    private const byte PoolFormatVersion = 3;

    /// <summary>Far more NAT source addresses than a cluster's replicas have.</summary>
    private const int SourcesMax = 1024;

    public static byte[] Encode(ClusterState state)
    {
        CanonicalWriter writer = new(4096 + (state.Nodes.Count * 160) + (state.Events.Count * 128));
        FieldCodec codec = new(writer, state.StateVersion);
        byte version = codec.U8(FormatOf(state));
        codec.U32(state.StateVersion);
        Fields(ref codec, state);
        Ending(ref codec, version, state);
        return writer.ToArray();
    }

    /// <summary>Returns the SHA-256 of the encoding, in hexadecimal. Replicas of different releases compare it.</summary>
    public static string Digest(ClusterState state) => Convert.ToHexStringLower(SHA256.HashData(Encode(state)));

    /// <exception cref="InvalidDataException">The bytes are not a valid state. The message contains the offset and the error.</exception>
    /// <exception cref="UnsupportedStateVersionException">The state has a later version than this program supports.</exception>
    public static ClusterState Decode(ReadOnlySpan<byte> bytes)
    {
        FieldCodec codec = new(new CanonicalReader("state snapshot", bytes), ClusterState.StateVersionMax);
        byte version = codec.U8(null);
        codec.StateVersion = codec.U32(null);
        // A later state version may have a later format too.
        if (codec.StateVersion > ClusterState.StateVersionMax)
            throw new UnsupportedStateVersionException(codec.StateVersion, ClusterState.StateVersionMax);
        if (version is < FormatVersion or > PoolFormatVersion)
            throw codec.Bad($"format version {FormatVersion} to {PoolFormatVersion} expected, {version} found");
        ClusterState state = Ending(ref codec, version, Fields(ref codec, null));
        codec.End();
        return Derive(ref codec, state);
    }

    private static byte FormatOf(ClusterState state)
    {
        if (PoolFormat.IsNeeded(state))
            return PoolFormatVersion;
        return OwnershipFormat.IsNeeded(state) ? OwnershipFormatVersion : FormatVersion;
    }

    /// <summary>The parts that later format versions have added.</summary>
    private static ClusterState Ending(scoped ref FieldCodec codec, byte version, ClusterState state)
    {
        if (version == OwnershipFormatVersion || (version == PoolFormatVersion && codec.Bool(OwnershipFormat.IsNeeded(state))))
            state = codec.Ownership(state);
        return version == PoolFormatVersion ? codec.PoolsOfState(state) : state;
    }

    private static ClusterState Fields(scoped ref FieldCodec codec, ClusterState? value)
    {
        ClusterState state = ClusterState.Empty with
        {
            StateVersion = codec.StateVersion,
            AppliedIndex = codec.Index(value?.AppliedIndex),
            LogTime = codec.Time(value?.LogTime),
            ClusterId = new ClusterId(codec.U64(value?.ClusterId.Value)),
            HashSeed = codec.U64(value?.HashSeed),
            NodeHealth = codec.Health(value?.NodeHealth),
            Baseline = codec.Settings(value?.Baseline),
            Staged = codec.Bool(value?.Staged is not null)
                ? new StagedSettings(codec.Settings(value?.Staged?.Settings), codec.Index(value?.Staged?.Index)) : null,
            SettingsLastChange = codec.Index(value?.SettingsLastChange),
            NodeIndexNext = codec.U16(value?.NodeIndexNext),
            GenerationNext = codec.U32(value?.GenerationNext),
            NodeIndexesFree = codec.Sequence(
                value?.NodeIndexesFree, ForwardingTable.NodesMax, 2, static (scoped ref c, index) => c.U16(index)),

            // There is no fixed limit: nodes that lost their addresses can exceed the number of indexes.
            Nodes = codec.Map(value?.Nodes, int.MaxValue, 50, Node, n => n.Name, StringComparer.Ordinal),
            Retired = codec.Map(value?.Retired, ForwardingTable.NodesMax, 21, Retired, p => IpKey.Of(p.Place.Address)),
            Blacklist = codec.Map(value?.Blacklist, int.MaxValue, 29, Blacklisting, e => e.Node, StringComparer.Ordinal),
            Ejections = [.. codec.Map(
                value?.Ejections.ToImmutableSortedDictionary(e => e, e => e), int.MaxValue, 10, Ejection, e => e).Keys],
            Services = codec.Map(value?.Services, ForwardingTable.ServicesMax, 20, Service, s => s.Name, StringComparer.Ordinal),
            Blocks = codec.Map(value?.Blocks, BlockRules.BlocksMax, 17, Block, b => b.Prefix),
        };
        if (codec.StateVersion >= StateVersions.AddressFailover)
        {
            int addressesMax = ForwardingTable.AddressesMaxIn(codec.StateVersion) + SourcesMax;
            if (codec.StateVersion >= StateVersions.FloatingAddresses)
                addressesMax += Addresses.FloatingDefinition.AddressesMax;
            state = state with { Addresses = codec.Map(value?.Addresses, addressesMax, 38, Address, a => IpKey.Of(a.Address)) };
        }

        state = state with { Events = [.. codec.List(value?.Events.ToImmutableArray(), ClusterState.EventsMax, 31, Event)] };
        ImmutableList<RememberedAnswer> answers = codec.Sequence(
            value?.AnswerKeys.ConvertAll(key => value.Answers[key]), ClusterState.AnswersMax, 27, Answer);
        state = WithTagged(ref codec, ClusterFields, value, state);
        return codec.IsWriting ? state : state with
        {
            AnswerKeys = answers.ConvertAll(a => a.Key),
            Answers = ByKey(ref codec, answers),
        };
    }

    private static ImmutableSortedDictionary<string, RememberedAnswer> ByKey(
        scoped ref FieldCodec codec, ImmutableList<RememberedAnswer> answers)
    {
        ImmutableSortedDictionary<string, RememberedAnswer>.Builder byKey =
            ImmutableSortedDictionary.CreateBuilder<string, RememberedAnswer>(StringComparer.Ordinal);
        foreach (RememberedAnswer answer in answers)
        {
            if (!byKey.TryAdd(answer.Key, answer))
                throw codec.Bad($"the key '{answer.Key}' occurs twice");
        }

        return byKey.ToImmutable();
    }
}
