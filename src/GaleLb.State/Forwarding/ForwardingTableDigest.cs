using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Security.Cryptography;
using GaleLb.State.Blocks;
using GaleLb.State.Formats;
using GaleLb.State.Keys;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.State.Forwarding;

/// <summary>
/// Computes the SHA-256 digest of a table's encoded rows. A ring is represented by the digest of its slots
/// (docs/internals/state-format.md).
/// </summary>
internal static class ForwardingTableDigest
{
    /// <summary>The keys and values of services up to this state version have fixed places. Later ones follow by their tags.</summary>
    private const uint FixedLayoutVersion = 10;

    private static readonly ImmutableArray<Key<ServiceDefinition>> TaggedKeys =
        [.. ServiceKeys.All.Stored.Where(key => key.ReachesPackets && HasLaterValues(key))];

    /// <summary>Encodes the rows for the digest, except for the blocks, which change most often.</summary>
    public static byte[] Encode(ImmutableArray<ServiceRow> services, ImmutableArray<BuiltRing> rings, ImmutableArray<NodeRow> nodes)
    {
        CanonicalWriter writer = new(64 + (nodes.Length * 48));
        writer.Count(services.Length);
        foreach (ServiceRow service in services)
            Write(writer, service);
        writer.Count(rings.Length);
        foreach (BuiltRing ring in rings)
        {
            writer.U32(ring.Row.Id.Value);
            writer.Bytes(ring.SlotsHash.AsSpan());
            foreach (RingWeight node in ring.Row.Weights)
            {
                writer.U16(node.Node.Value);
                writer.U32(node.Weight);
            }
        }

        writer.Count(nodes.Length);
        foreach (NodeRow node in nodes)
            Write(writer, node);
        return writer.ToArray();
    }

    /// <param name="rows">The result of <see cref="Encode"/>.</param>
    /// <param name="hashSeed">Not encoded if it is 0, so that the digests of earlier state versions stay the same.</param>
    public static string Of(ReadOnlySpan<byte> rows, ImmutableArray<ClientPrefix> blocks, uint hashSeed)
    {
        CanonicalWriter writer = new(16 + (blocks.Length * 18));
        Write(writer, blocks);
        if (hashSeed != 0)
            writer.U32(hashSeed);
        using IncrementalHash hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        hash.AppendData(rows);
        hash.AppendData(writer.Written);
        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    public static ImmutableArray<byte> OfSlots(ImmutableArray<NodeIndex> slots)
    {
        ReadOnlySpan<ushort> values = MemoryMarshal.Cast<NodeIndex, ushort>(slots.AsSpan());
        if (!BitConverter.IsLittleEndian)
        {
            ushort[] swapped = new ushort[values.Length];
            System.Buffers.Binary.BinaryPrimitives.ReverseEndianness(values, swapped);
            values = swapped;
        }

        return ImmutableCollectionsMarshal.AsImmutableArray(SHA256.HashData(MemoryMarshal.AsBytes(values)));
    }

    /// <summary>Whether the key, one of its values or one of its own keys is too new for the fixed places.</summary>
    private static bool HasLaterValues(Key<ServiceDefinition> key) => key.Since > FixedLayoutVersion || key.Kind switch
    {
        KeyKind<ServicePorts> => true,
        ChoiceKind kind => kind.Choices.Any(choice => choice.Since > FixedLayoutVersion),
        TableKind<ClientLimits> kind => kind.Table.Stored.Any(limit => limit.Since > FixedLayoutVersion),
        _ => false,
    };

    // Added to the forwarding mode of a row. Rows without these flags have the same digests as in earlier state versions.
    private const byte TargetPortSet = 0x80;
    private const byte Range = 0x40;
    private const byte ProxyProtocol = 0x20;
    private const byte Allow = 0x10;
    private const byte Policy = 0x08;
    private const byte LogConnections = 0x04;

    /// <summary>Added to the hash policy of a row that ends with tagged keys.</summary>
    private const byte Tagged = 0x80;

    /// <summary>Added to the hash policy of a row with the flags of these names, which no earlier state version has.</summary>
    private const byte SynCookies = 0x40;
    private const byte OneWriter = 0x20;
    private const byte AwaitsWriter = 0x10;

    /// <summary>Added to the flows of a node in the same way.</summary>
    private const byte MaxConnections = 0x80;
    private const byte Departed = 0x40;
    private const byte Second = 0x20;
    private const byte Drained = 0x10;
    private const byte Watched = 0x08;

    private static void Write(CanonicalWriter writer, ServiceRow service)
    {
        ImmutableArray<Key<ServiceDefinition>> later = [];
        foreach (Key<ServiceDefinition> key in TaggedKeys)
        {
            if (key.StateVersionMinOf(service.Definition) > FixedLayoutVersion)
                later = later.Add(key);
        }

        WriteFixed(writer, service, hasTagged: !later.IsEmpty);
        if (later.IsEmpty)
            return;
        writer.Count(later.Length);
        FieldCodec codec = new(writer, ClusterState.StateVersionMax);
        foreach (Key<ServiceDefinition> key in later)
        {
            writer.U8(key.Tag);
            key.Write(ref codec, service.Definition);
        }
    }

    /// <summary>Released digests depend on these bytes, so they never change.</summary>
    private static void WriteFixed(CanonicalWriter writer, ServiceRow service, bool hasTagged)
    {
        ServiceDefinition defined = service.Definition;
        bool hasPolicy = service.HasOwnChoice || defined.IdleTimeoutMs != 0 || defined.ClientLimits is not null;
        writer.U16(service.Id.Value);
        writer.Text(service.Name);
        writer.OptionalAddress(service.Address);
        writer.U16(service.Port);
        writer.U8((byte)service.Protocol);
        writer.U8((byte)((byte)service.Forwarding | (defined.TargetPortSet ? TargetPortSet : 0) | (service.IsRange ? Range : 0)
            | (defined.ProxyProtocol ? ProxyProtocol : 0) | (defined.Allow.IsEmpty ? 0 : Allow) | (hasPolicy ? Policy : 0)
            | (defined.LogConnections ? LogConnections : 0)));
        writer.U8((byte)((byte)defined.Hash | (hasTagged ? Tagged : 0) | (service.SynCookies ? SynCookies : 0)
            | (service.HasOneWriter ? OneWriter : 0) | (service.AwaitsWriter ? AwaitsWriter : 0)));
        writer.U16(defined.TargetPort);
        writer.Bool(service.Ring is not null);
        writer.U32(service.Ring?.Value ?? 0);
        if (service.IsRange)
            writer.U16(defined.LastPort);
        Write(writer, defined.Allow);
        if (!hasPolicy)
            return;
        RingLookup lookup = service.Lookup;
        Persistence? persistence = service.Persistence;
        writer.Bool(lookup == RingLookup.FewestConnections);
        writer.I64(defined.IdleTimeoutMs);
        writer.U32(defined.ClientLimits?.Connections ?? 0);
        writer.U32(defined.ClientLimits?.PerSecond ?? 0);
        Write(writer, defined.ClientLimits?.Except ?? []);
        if (lookup != RingLookup.Turns && !defined.PerDatagram && persistence is null)
            return;
        writer.Bool(lookup == RingLookup.Turns);
        writer.Bool(defined.PerDatagram);
        writer.I64(persistence?.TimeMs ?? 0);
        writer.U8(persistence?.Prefix ?? 0);
        writer.U8(persistence?.Prefix6 ?? 0);
    }

    private static void Write(CanonicalWriter writer, ImmutableArray<ClientPrefix> ranges)
    {
        foreach (ClientPrefix range in ranges)
        {
            writer.Address(range.Address);
            writer.U8(range.Length);
        }
    }

    private static void Write(CanonicalWriter writer, ImmutableArray<ServiceId> services)
    {
        writer.Count(services.Length);
        foreach (ServiceId service in services)
            writer.U16(service.Value);
    }

    private static void Write(CanonicalWriter writer, NodeRow node)
    {
        writer.U16(node.Index.Value);
        writer.U32(node.Generation.Value);
        writer.Text(node.Name);
        writer.Address(node.Address);
        writer.U16(node.Port);
        writer.U8((byte)((byte)node.Flows | (node.MaxConnections > 0 ? MaxConnections : 0)
            | (node.DepartedServices.IsEmpty ? 0 : Departed) | (node.SecondOf is null ? 0 : Second)
            | (node.DrainedServices.IsEmpty ? 0 : Drained) | (node.WatchedServices.IsEmpty ? 0 : Watched)));
        if (node.MaxConnections > 0)
            writer.U32(node.MaxConnections);
        if (!node.DepartedServices.IsEmpty)
            Write(writer, node.DepartedServices);
        if (!node.DrainedServices.IsEmpty)
            Write(writer, node.DrainedServices);
        if (!node.WatchedServices.IsEmpty)
            Write(writer, node.WatchedServices);
        if (node.SecondOf is not { } first)
            return;
        writer.U16(first.Value);
        Write(writer, node.FailingServices);
    }
}
