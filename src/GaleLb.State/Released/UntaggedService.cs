using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Released;

/// <summary>The encoding of a service in state versions 1 to 7. It never changes.</summary>
internal static class UntaggedService
{
    /// <summary>Set in the last byte of a service if flags follow. They contain what the first format cannot express.</summary>
    private const byte HasFlags = 0x80;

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

    public static ServiceDefinition Service(scoped ref FieldCodec codec, ServiceDefinition? value)
    {
        ServiceDefinition service = new(
            codec.Text(value?.Name),
            codec.List(value?.Addresses, ServiceDefinition.AddressesMax, 5, static (scoped ref c, address) => c.Address(address)),
            codec.U16(value?.Port), Protocol(ref codec, value?.Protocol),
            (ForwardingMode)codec.Choice((byte?)value?.Forwarding, (byte)ForwardingMode.L2, TextCode.ForwardingMode),
            (HashPolicy)codec.Choice((byte?)value?.Hash, (byte)HashPolicy.Source, TextCode.HashPolicy),
            codec.U16(value?.TargetPort));
        int mark = value is not null && NeedsFlags(value) ? HasFlags : 0;
        byte last = codec.U8((byte?)((byte?)value?.Scheduler | mark));
        bool hasFlags = (last & HasFlags) != 0 && codec.StateVersion >= StateVersions.TargetPortSet;
        int scheduler = hasFlags ? last & ~HasFlags : last;
        byte lastScheduler = (byte)Schedulers.LastIn(Math.Min(codec.StateVersion, StateVersions.TaggedFields - 1));
        if (scheduler > lastScheduler)
            throw codec.Bad(new(TextCode.OutOfRange, TextCode.Scheduler, lastScheduler, scheduler));
        service = service with { Scheduler = (Scheduler)scheduler };
        return hasFlags ? WithFlags(ref codec, service, value) : service;
    }

    private static bool NeedsFlags(ServiceDefinition service) =>
        (FlagsOf(service) & ~ServiceFlags.TargetPortSet) != ServiceFlags.None || service.SlowStartMs != 0
        || service.TargetPortSet != (service.TargetPort != service.Port);

    private static ServiceFlags FlagsOf(ServiceDefinition? value) =>
        (value is { TargetPortSet: true } ? ServiceFlags.TargetPortSet : ServiceFlags.None)
        | (value is { IsRange: true } ? ServiceFlags.Range : ServiceFlags.None)
        | (value is { ProxyProtocol: true } ? ServiceFlags.ProxyProtocol : ServiceFlags.None)
        | (value is { HealthCheck: not null } ? ServiceFlags.Check : ServiceFlags.None)
        | (value is { Allow.IsEmpty: false } ? ServiceFlags.Allow : ServiceFlags.None)
        | (value is { BackupNodes.IsEmpty: false } ? ServiceFlags.Backups : ServiceFlags.None)
        | (value is { SlowStartMs: > 0 } ? ServiceFlags.SlowStart : ServiceFlags.None)
        | (value?.Policy.Any() == true ? ServiceFlags.Policy : ServiceFlags.None);

    private static ServiceDefinition WithFlags(scoped ref FieldCodec codec, ServiceDefinition plain, ServiceDefinition? value)
    {
        ServiceFlags all = ServiceFlags.TargetPortSet | ServiceFlags.Range
            | (codec.StateVersion >= StateVersions.ProxyProtocol
                ? ServiceFlags.ProxyProtocol | ServiceFlags.Check | ServiceFlags.Allow | ServiceFlags.Backups | ServiceFlags.SlowStart
                : ServiceFlags.None)
            | (codec.StateVersion >= StateVersions.ServicePolicy ? ServiceFlags.Policy : ServiceFlags.None);
        ServiceFlags flags = (ServiceFlags)codec.Choice((byte)FlagsOf(value), (byte)all, TextCode.ServiceFlags);
        ServiceDefinition service = plain with
        {
            TargetPortSet = flags.HasFlag(ServiceFlags.TargetPortSet),
            ProxyProtocol = flags.HasFlag(ServiceFlags.ProxyProtocol),
        };
        if (flags.HasFlag(ServiceFlags.Range))
            service = service with { LastPort = codec.U16(value?.LastPort) };
        if (flags.HasFlag(ServiceFlags.Check))
            service = service with { HealthCheck = UntaggedCheck.Check(ref codec, value?.HealthCheck) };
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
        return NeedsFlags(service) && FlagsOf(service) == flags ? service : throw codec.Bad(TextCode.RedundantFlags);
    }

    private static ServiceDefinition WithPolicy(scoped ref FieldCodec codec, ServiceDefinition plain, ServiceDefinition? value) =>
        plain with
        {
            Nodes = new NodeList(codec.List(
                value?.Nodes.Items, NodeList.ItemsMax, 3,
                static (scoped ref c, node) => new ListedNode(c.Text(node?.Name), c.OptionalU16(node?.Weight)))),
            Failback = codec.Bool(value?.Failback ?? true) ? null : false,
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

    private static Protocol Protocol(scoped ref FieldCodec codec, Protocol? value)
    {
        byte protocol = codec.U8((byte?)value);
        return protocol is (byte)Forwarding.Protocol.Tcp or (byte)Forwarding.Protocol.Udp
            ? (Protocol)protocol
            : throw codec.Bad(new(TextCode.BadProtocol, protocol));
    }
}
