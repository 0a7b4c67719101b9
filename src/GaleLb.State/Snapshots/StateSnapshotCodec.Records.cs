using GaleLb.State.Addresses;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Formats;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Snapshots;

public static partial class StateSnapshotCodec
{
    /// <summary>In the byte of the reason: a NAT source address, whose replica follows at the end.</summary>
    private const byte SourceFlag = 0x80;

    /// <summary>In the same byte: the machine of the holder follows at the end. From state version 9 on.</summary>
    private const byte MachineFlag = 0x40;

    /// <summary>In the byte of the phase: an operator defined the node. From state version 6 on.</summary>
    private const byte DefinedFlag = 0x80;

    /// <summary>In the byte of the phase: the services that the node asks to drain follow at the end. From state version 6 on.</summary>
    private const byte DrainingFlag = 0x40;

    private static NodeRecord Node(scoped ref FieldCodec codec, NodeRecord? value) =>
        WithTagged(ref codec, NodeFields, value, UntaggedNode(ref codec, value));

    private static NodeRecord UntaggedNode(scoped ref FieldCodec codec, NodeRecord? value)
    {
        NodeRecord node = Node(ref codec, value, out bool asksForDrain);
        if (!asksForDrain)
            return node;
        node = node with
        {
            DrainRequests = codec.Texts(value?.DrainRequests, NodeDescription.ServicesMax),
            IsDrainRequested = codec.Bool(value?.IsDrainRequested),
        };
        return node.DrainRequests.IsEmpty ? throw codec.Bad(TextCode.RedundantFlags) : node;
    }

    private static NodeRecord Node(scoped ref FieldCodec codec, NodeRecord? value, out bool asksForDrain)
    {
        string name = codec.Text(value?.Name);
        ulong instance = codec.U64(value?.Instance);
        NodePlace? place = codec.Bool(value?.Place is not null) ? Place(ref codec, value?.Place) : null;
        (NodeParameters parameters, ushort? weightOverride) = codec.Parameters(value);
        return parameters.CopyTo(new NodeRecord
        {
            Name = name,
            Instance = instance,
            Place = place,
            WeightOverride = weightOverride,
            NotServing = codec.Texts(value?.NotServing, NodeDescription.ServicesMax),
            Phase = Phase(ref codec, value, out bool isStatic, out asksForDrain),
            IsStatic = isStatic,
            PhaseSince = codec.Time(value?.PhaseSince),
            DownReason = codec.Reason(value?.DownReason),
            Draining = codec.Bool(value?.Draining),
            SuspectSince = codec.OptionalTime(value?.SuspectSince),
            Fails = codec.I32(value?.Fails),
            Refusal = Refusal(ref codec, value),
            RegisteredIndex = codec.Index(value?.RegisteredIndex),
            LastChange = codec.Index(value?.LastChange),
            LoadShare = codec.StateVersion >= StateVersions.LeastLoad ? LoadShare(ref codec, value?.LoadShare) : (byte)100,
            Departures = codec.StateVersion < StateVersions.Departures
                ? [] : codec.List(value?.Departures, ForwardingTable.ServicesMax, elementBytesMin: 3, Departure),
        });
    }

    private static FlowRefusal Refusal(scoped ref FieldCodec codec, NodeRecord? value)
    {
        if (codec.StateVersion >= StateVersions.SilentFlows)
            return (FlowRefusal)codec.Choice((byte?)value?.Refusal, (byte)FlowRefusal.Silent, "a kind of refusal");
        return codec.Bool(value?.FlowsRefused) ? FlowRefusal.All : FlowRefusal.None;
    }

    private static ServiceDeparture Departure(scoped ref FieldCodec codec, ServiceDeparture? value)
    {
        const byte expired = 0, waiting = 1, drained = 2;
        string service = codec.Text(value?.Service);
        byte unexpired = value is { IsDrained: true } ? drained : waiting;
        byte kind = codec.Choice(value?.Since is null ? expired : unexpired, drained, "a kind of departure");
        return new ServiceDeparture(service, kind == expired ? null : codec.Time(value?.Since)) { IsDrained = kind == drained };
    }

    private static NodePhase Phase(scoped ref FieldCodec codec, NodeRecord? value, out bool isStatic, out bool asksForDrain)
    {
        int marks = (value is { IsStatic: true } ? DefinedFlag : 0) | (value is { DrainRequests.IsEmpty: false } ? DrainingFlag : 0);
        byte phase = codec.U8((byte?)((byte?)value?.Phase | marks));
        isStatic = (phase & DefinedFlag) != 0 && codec.StateVersion >= StateVersions.DefinedNodes;
        asksForDrain = (phase & DrainingFlag) != 0 && codec.StateVersion >= StateVersions.DrainRequests;
        int flags = (isStatic ? DefinedFlag : 0) | (asksForDrain ? DrainingFlag : 0);
        NodePhase read = (NodePhase)(phase & ~flags);
        return read <= NodePhase.Blacklisted ? read : throw codec.Bad($"no phase has the number {phase}");
    }

    private static byte LoadShare(scoped ref FieldCodec codec, byte? value)
    {
        byte percent = codec.U8(value);
        return percent is > 0 and <= 100 ? percent : throw codec.Bad($"a share from 1 to 100 percent expected, {percent} found");
    }

    private static NodePlace Place(scoped ref FieldCodec codec, NodePlace? value)
    {
        ushort index = codec.U16(value?.Index.Value);
        if (index is 0 or >= ForwardingTable.NodesMax)
            throw codec.Bad($"a node index from 1 to {ForwardingTable.NodesMax - 1} expected, {index} found");
        return new NodePlace(new NodeIndex(index), new Generation(codec.U32(value?.Generation.Value)), codec.Address(value?.Address));
    }

    private static RetiredPlace Retired(scoped ref FieldCodec codec, RetiredPlace? value) =>
        new(Place(ref codec, value?.Place), codec.Text(value?.Name), codec.Time(value?.Since));

    private static BlacklistEntry Blacklisting(scoped ref FieldCodec codec, BlacklistEntry? value) => new(
        codec.Text(value?.Node), codec.Time(value?.Since), codec.Time(value?.Until), codec.Bool(value?.Ordered),
        codec.StateText(value?.Text), codec.Index(value?.LastChange));

    private static Ejection Ejection(scoped ref FieldCodec codec, Ejection value) => new(codec.Time(value.At), codec.Text(value.Node));

    /// <summary>The rings are derived from the nodes afterwards.</summary>
    private static ServiceRecord Service(scoped ref FieldCodec codec, ServiceRecord? value)
    {
        ServiceRecord service = WithoutStart(ref codec, value);
        if (service.Definition.SlowStartMs != 0)
            service = service with { SlowStart = Start(ref codec, value?.SlowStart).WithToken(service.Definition.SlowStartMs) };
        if (service.ChoosesNode)
            service = service with { Chosen = codec.OptionalText(value?.Chosen) };
        if (codec.StateVersion < StateVersions.PendingChecks)
            return service;
        service = service with
        {
            CheckChange = codec.Index(value?.CheckChange),
            Pending = codec.Bool(value?.Pending is not null) ? Pending(ref codec, value?.Pending) : null,
        };
        return WithTagged(ref codec, ServiceFields, value, service);
    }

    private static PendingCheck Pending(scoped ref FieldCodec codec, PendingCheck? value) => codec.Bool(value?.IsNew)
        ? PendingCheck.New
        : new PendingCheck(IsNew: false, codec.U16(value?.TargetPort), codec.Bool(value?.TargetPortSet), codec.Bool(value?.ProxyProtocol));

    private static SlowStart Start(scoped ref FieldCodec codec, SlowStart? value) => new()
    {
        EmptyAt = codec.Time(value?.EmptyAt),
        SteppedAt = codec.Time(value?.SteppedAt),
        Nodes = codec.Map(
            value?.Nodes, ForwardingTable.NodesMax, 10,
            static (scoped ref c, node) => new StartingNode(c.Text(node?.Name), c.Time(node?.Since)), n => n.Name, StringComparer.Ordinal),
    };

    private static ServiceRecord WithoutStart(scoped ref FieldCodec codec, ServiceRecord? value) => new()
    {
        Definition = codec.Service(value?.Definition),
        Endpoints = codec.List(value?.Endpoints, ServiceDefinition.AddressesMax, elementBytesMin: 3, static (scoped ref c, endpoint) =>
            new ServiceEndpoint(new ServiceId(c.U16(endpoint?.Id.Value)), c.OptionalAddress(endpoint?.Address))),
        Ring = codec.U32(value?.Ring?.Value ?? 0) is > 0 and uint ring ? new RingId(ring) : null,
        LastChange = codec.Index(value?.LastChange),
    };

    private static BlockRecord Block(scoped ref FieldCodec codec, BlockRecord? value) =>
        new(codec.Prefix(value?.Prefix), codec.OptionalTime(value?.Until), codec.Text(value?.Reason), codec.Index(value?.LastChange));

    private static AddressAssignment Address(scoped ref FieldCodec codec, AddressAssignment? value)
    {
        AddressAssignment assigned = new(
            codec.Address(value?.Address), codec.Index(value?.Epoch), codec.Member(value?.Holder), codec.Member(value?.Next),
            default, default);
        int mark = (value is { IsSource: true } ? SourceFlag : 0) | (value?.Machine > 0 ? MachineFlag : 0);
        int flags = SourceFlag | (codec.StateVersion >= StateVersions.HolderMachines ? MachineFlag : 0);
        byte reason = codec.U8((byte?)((byte?)value?.Reason | mark));
        if ((reason & ~flags) > (byte)AssignmentReason.Moved)
            throw codec.Bad($"no reason for an assignment has the number {reason & ~flags}");
        return assigned with
        {
            Reason = (AssignmentReason)(reason & ~flags),
            LastChange = codec.Index(value?.LastChange),
            Home = (reason & SourceFlag) != 0 ? codec.Member(value?.Home) : MemberId.None,
            Machine = (reason & MachineFlag) != 0 ? AddressAssignment.MachineField(ref codec, value?.Machine) : 0,
        };
    }

    private static StateEvent Event(scoped ref FieldCodec codec, StateEvent? value)
    {
        StateEvent read = new(
            codec.Index(value?.Index), codec.Time(value?.LogTime), codec.I64(value?.WallTimeMs), EventKind(ref codec, value?.Kind),
            codec.Text(value?.Subject), EventOrigin.Fields(ref codec, value?.Origin, codec.StateVersion >= StateVersions.OriginFields),
            codec.StateText(value?.Text));
        if (read.Kind != Events.EventKind.MemberOrdered || codec.StateVersion < StateVersions.MemberRequests)
            return read;
        MemberRequestKind request = (MemberRequestKind)codec.U8((byte?)value?.MemberRequest);
        return Enum.IsDefined(request)
            ? read with { MemberRequest = request }
            : throw codec.Bad($"no member request is of kind {(byte)request}");
    }

    private static EventKind EventKind(scoped ref FieldCodec codec, EventKind? value)
    {
        EventKind kind = (EventKind)codec.U8((byte?)value);
        return Enum.IsDefined(kind) ? kind : throw codec.Bad($"no event is of kind {(byte)kind}");
    }

    private static RememberedAnswer Answer(scoped ref FieldCodec codec, RememberedAnswer? value) =>
        new(codec.Text(value?.Key), codec.U64(value?.BodyHash), codec.Answer(value?.Answer));
}
