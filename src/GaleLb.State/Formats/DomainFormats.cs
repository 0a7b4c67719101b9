using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Texts;

namespace GaleLb.State.Formats;

/// <summary>Encodings that commands and snapshots have in common.</summary>
internal static class DomainFormats
{
    /// <summary>Set in the last byte of a service if flags follow. They contain what the first format cannot express.</summary>
    private const byte HasFlags = 0x80;

    /// <summary>Set in the weight of a node if its limit of connections follows. From state version 6 on.</summary>
    private const ushort HasMaxConnections = 0x8000;

    [Flags]
    private enum ServiceFlags : byte
    {
        None = 0,
        TargetPortSet = 1,

        /// <summary>The last port of the range follows.</summary>
        Range = 2,
        ProxyProtocol = 4,

        /// <summary>The health check follows. From state version 6 on.</summary>
        Check = 8,

        /// <summary>The networks of clients follow. From state version 6 on.</summary>
        Allow = 16,

        /// <summary>Backup nodes follow, and how many others must get connections. From state version 6 on.</summary>
        Backups = 32,

        /// <summary>The duration of the slow start follows. From state version 6 on.</summary>
        SlowStart = 64,

        /// <summary>The policy follows. From state version 7 on.</summary>
        Policy = 128,
    }

    public static LogIndex Index(this scoped ref FieldCodec codec, LogIndex? value) =>
        codec.U64(value?.Value) is > 0 and ulong index ? codec.IndexInstead ?? new(index) : LogIndex.Zero;

    public static MemberId Member(this scoped ref FieldCodec codec, MemberId? value) => new(codec.U64(value?.Value));

    public static LogTime Time(this scoped ref FieldCodec codec, LogTime? value) =>
        new(Math.Min(codec.I64(value?.Milliseconds), long.MaxValue - codec.TimeShiftMs) + codec.TimeShiftMs);

    public static LogTime? OptionalTime(this scoped ref FieldCodec codec, LogTime? value) =>
        codec.Bool(value is not null) ? codec.Time(value) : null;

    /// <summary>A node's weight, and its limit of connections if it has one.</summary>
    public static ushort Weight(this scoped ref FieldCodec codec, ushort? weight, uint? limit, out uint maxConnections)
    {
        ushort stored = codec.U16((ushort?)(limit > 0 ? weight | HasMaxConnections : weight));
        maxConnections = 0;
        if ((stored & HasMaxConnections) == 0 || codec.StateVersion < StateVersions.MaxConnections)
            return stored;
        maxConnections = codec.U32(limit);
        return maxConnections > 0 ? (ushort)(stored & ~HasMaxConnections) : throw codec.Bad(TextCode.RedundantFlags);
    }

    public static NodeDescription Description(this scoped ref FieldCodec codec, NodeDescription? value) => new(
        codec.U64(value?.Instance), codec.Address(value?.Address), codec.U16(value?.Port),
        codec.Weight(value?.Weight, value?.MaxConnections, out uint maxConnections),
        codec.Texts(value?.Services, NodeDescription.ServicesMax))
    {
        MaxConnections = maxConnections,
    };

    public static NodeDefinition Definition(this scoped ref FieldCodec codec, NodeDefinition? value) => new(
        codec.Text(value?.Name), codec.Address(value?.Address), codec.U16(value?.Port),
        codec.Weight(value?.Weight, value?.MaxConnections, out uint maxConnections),
        codec.Texts(value?.Services, NodeDescription.ServicesMax))
    {
        MaxConnections = maxConnections,
    };

    public static ClientPrefix Prefix(this scoped ref FieldCodec codec, ClientPrefix? value) =>
        new(codec.Address(value?.Address), codec.U8(value?.Length));

    public static ServiceDefinition Service(this scoped ref FieldCodec codec, ServiceDefinition? value)
    {
        ServiceDefinition service = new(
            codec.Text(value?.Name),
            codec.List(value?.Addresses, ServiceDefinition.AddressesMax, 5, static (scoped ref c, address) => c.Address(address)),
            codec.U16(value?.Port), Protocol(ref codec, value?.Protocol),
            (ForwardingMode)codec.Choice((byte?)value?.Forwarding, (byte)ForwardingMode.L2, TextCode.ForwardingMode),
            (HashPolicy)codec.Choice((byte?)value?.Hash, (byte)HashPolicy.Source, TextCode.HashPolicy),
            codec.U16(value?.TargetPort));
        byte last = codec.U8(value is null ? null : (byte)((byte)value.Scheduler | (NeedsFlags(value) ? HasFlags : 0)));
        bool hasFlags = (last & HasFlags) != 0 && codec.StateVersion >= StateVersions.TargetPortSet;
        int scheduler = hasFlags ? last & ~HasFlags : last;
        byte lastScheduler = (byte)Schedulers.LastIn(codec.StateVersion);
        if (scheduler > lastScheduler)
            throw codec.Bad(new(TextCode.OutOfRange, TextCode.Scheduler, lastScheduler, scheduler));
        service = service with { Scheduler = (Scheduler)scheduler };
        return hasFlags ? WithFlags(ref codec, service, value) : service;
    }

    private static bool NeedsFlags(ServiceDefinition service) =>
        (service with { Name = "", Scheduler = Scheduler.Maglev, MinNodes = 1 }).StateVersionMin > 1;

    private static ServiceDefinition WithFlags(scoped ref FieldCodec codec, ServiceDefinition plain, ServiceDefinition? value)
    {
        ServiceFlags all = ServiceFlags.TargetPortSet | ServiceFlags.Range
            | (codec.StateVersion >= StateVersions.ProxyProtocol
                ? ServiceFlags.ProxyProtocol | ServiceFlags.Check | ServiceFlags.Allow | ServiceFlags.Backups | ServiceFlags.SlowStart
                : ServiceFlags.None)
            | (codec.StateVersion >= StateVersions.ServicePolicy ? ServiceFlags.Policy : ServiceFlags.None);
        ServiceFlags written = (value is { TargetPortSet: true } ? ServiceFlags.TargetPortSet : ServiceFlags.None)
            | (value is { IsRange: true } ? ServiceFlags.Range : ServiceFlags.None)
            | (value is { ProxyProtocol: true } ? ServiceFlags.ProxyProtocol : ServiceFlags.None)
            | (value is { HealthCheck: not null } ? ServiceFlags.Check : ServiceFlags.None)
            | (value is { Allow.IsEmpty: false } ? ServiceFlags.Allow : ServiceFlags.None)
            | (value is { BackupNodes.IsEmpty: false } ? ServiceFlags.Backups : ServiceFlags.None)
            | (value is { SlowStartMs: > 0 } ? ServiceFlags.SlowStart : ServiceFlags.None)
            | (value?.Policy.Any() == true ? ServiceFlags.Policy : ServiceFlags.None);
        ServiceFlags flags = (ServiceFlags)codec.Choice((byte)written, (byte)all, TextCode.ServiceFlags);
        ServiceDefinition service = plain with
        {
            TargetPortSet = flags.HasFlag(ServiceFlags.TargetPortSet),
            ProxyProtocol = flags.HasFlag(ServiceFlags.ProxyProtocol),
        };
        if (flags.HasFlag(ServiceFlags.Range))
            service = service with { LastPort = codec.U16(value?.LastPort) };
        if (flags.HasFlag(ServiceFlags.Check))
            service = service with { HealthCheck = codec.Check(value?.HealthCheck) };
        if (flags.HasFlag(ServiceFlags.Allow))
        {
            service = service with
            {
                Allow = codec.List(value?.Allow, ServiceDefinition.AllowMax, 6, static (scoped ref c, network) => c.Prefix(network)),
            };
        }

        if (flags.HasFlag(ServiceFlags.Backups))
        {
            service = service with
            {
                BackupNodes = codec.Texts(value?.BackupNodes, ServiceDefinition.BackupNodesMax),
                MinNodes = codec.U16(value?.MinNodes),
            };
        }

        if (flags.HasFlag(ServiceFlags.SlowStart))
            service = service with { SlowStartMs = codec.I64(value?.SlowStartMs) };
        if (flags.HasFlag(ServiceFlags.Policy))
            service = WithPolicy(ref codec, service, value);
        return NeedsFlags(service) && service.SlowStartMs > 0 == flags.HasFlag(ServiceFlags.SlowStart)
            && service.Policy.Any() == flags.HasFlag(ServiceFlags.Policy)
            && service.IsRange == flags.HasFlag(ServiceFlags.Range)
            && service.Allow.IsEmpty != flags.HasFlag(ServiceFlags.Allow)
            && service.BackupNodes.IsEmpty != flags.HasFlag(ServiceFlags.Backups)
            ? service
            : throw codec.Bad(TextCode.RedundantFlags);
    }

    private static ServiceDefinition WithPolicy(scoped ref FieldCodec codec, ServiceDefinition plain, ServiceDefinition? value) =>
        plain with
        {
            Nodes = new NodeList(codec.List(
                value?.Nodes.Items, NodeList.ItemsMax, 3,
                static (scoped ref c, node) => new ListedNode(c.Text(node?.Name), c.OptionalU16(node?.Weight)))),
            Failback = codec.Bool(value?.Failback),
            BackupUse = (BackupUse)codec.Choice((byte?)value?.BackupUse, (byte)BackupUse.First, "a use of backup nodes"),
            FlowGraceMs = codec.OptionalI64(value?.FlowGraceMs),
            IdleTimeoutMs = codec.I64(value?.IdleTimeoutMs),
            ClientLimits = codec.Bool(value?.ClientLimits is not null) ? Limits(ref codec, value?.ClientLimits) : null,
        };

    private static ClientLimits Limits(scoped ref FieldCodec codec, ClientLimits? value) =>
        new(codec.U32(value?.Connections), codec.U32(value?.PerSecond))
        {
            Except = codec.List(value?.Except, ClientLimits.ExceptMax, 6, static (scoped ref c, network) => c.Prefix(network)),
        };

    public static DownReason Reason(this scoped ref FieldCodec codec, DownReason? value) => (DownReason)codec.Choice(
        (byte?)value, (byte)(codec.StateVersion >= StateVersions.ServicePolicy ? DownReason.Drained : DownReason.Unanswered),
        TextCode.Reason);

    public static ClusterSettings Settings(this scoped ref FieldCodec codec, ClusterSettings? value)
    {
        // Pools come last if flow_grace is stored as its complement, which is negative.
        ClusterSettings settings = WithoutPools(ref codec, value is { Pools.IsEmpty: false } ? Complement(value) : value);
        if (value?.Pools.IsEmpty ?? (settings.NodeHealth.FlowGraceMs >= 0 || codec.StateVersion < StateVersions.Pools))
            return settings;
        settings = Complement(settings) with { Pools = codec.Pools(value?.Pools) };
        return settings.Pools.IsEmpty ? throw codec.Bad(TextCode.RedundantFlags) : settings;

        static ClusterSettings Complement(ClusterSettings of) =>
            of with { NodeHealth = of.NodeHealth with { FlowGraceMs = ~of.NodeHealth.FlowGraceMs } };
    }

    private static ClusterSettings WithoutPools(scoped ref FieldCodec codec, ClusterSettings? value)
    {
        // Defined nodes and their sources follow the services if forget_after is stored as its complement, which is negative.
        NodeHealthSettings? written = value is { HasNodes: true }
            ? value.NodeHealth with { ForgetAfterMs = ~value.NodeHealth.ForgetAfterMs } : value?.NodeHealth;
        NodeHealthSettings health = codec.Health(written);
        ClusterSettings settings = new(
            health, codec.List(value?.Services, ForwardingTable.ServicesMax, 15, static (scoped ref c, service) => c.Service(service)));
        if (health.ForgetAfterMs >= 0 || codec.StateVersion < StateVersions.DefinedNodes)
            return settings;
        settings = settings with
        {
            NodeHealth = health with { ForgetAfterMs = ~health.ForgetAfterMs },
            Nodes = codec.List(value?.Nodes, ForwardingTable.NodesMax, 15, static (scoped ref c, node) => c.Definition(node)),
            Sources = codec.List(value?.Sources, NodeSource.SourcesMax, 16, static (scoped ref c, source) => c.Source(source)),
        };
        return settings.HasNodes ? settings : throw codec.Bad(TextCode.RedundantFlags);
    }

    public static NodeHealthSettings Health(this scoped ref FieldCodec codec, NodeHealthSettings? value) => new()
    {
        ChecksBeforeRouting = codec.I32(value?.ChecksBeforeRouting),
        ChecksTimeoutMs = codec.I64(value?.ChecksTimeoutMs),
        BlackListAfterFails = codec.I32(value?.BlackListAfterFails),
        BlackListExpiryMs = codec.I64(value?.BlackListExpiryMs),
        MinRoutable = codec.I32(value?.MinRoutable),
        MaxEjectSharePermille = codec.I32(value?.MaxEjectSharePermille),
        FlowGraceMs = codec.I64(value?.FlowGraceMs),
        ForgetAfterMs = codec.I64(value?.ForgetAfterMs),
    };

    private static Protocol Protocol(scoped ref FieldCodec codec, Protocol? value)
    {
        byte protocol = codec.U8((byte?)value);
        return protocol is (byte)Forwarding.Protocol.Tcp or (byte)Forwarding.Protocol.Udp
            ? (Protocol)protocol
            : throw codec.Bad(new(TextCode.BadProtocol, protocol));
    }
}
