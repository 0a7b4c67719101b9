using System.Buffers.Binary;
using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Planning;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;

namespace GaleLb.DataPlane.Flows;

/// <summary>
/// Selects the flows that a table does not let continue: those of removed services and of clients that are blocked or not allowed, and TCP
/// connections to a node that was given up, was removed, or has left their service. Datagrams of such a node follow the ring instead. Not
/// thread-safe.
/// </summary>
internal sealed class UnservedFlows(ForwardingTable table, LocalBinding binding)
{
    private readonly Dictionary<ushort, NodeRow> _nodes = table.Nodes.ToDictionary(node => node.Index.Value);
    private readonly HashSet<GaleAddress> _ownSources = [.. binding.MovingSources.Select(GaleAddress.From)];
    private readonly Ranges _blocks = new(table.Blocks);
    private readonly Dictionary<(GaleAddress Address, ushort Port, byte Protocol, bool IsCopy), ServiceRow?> _services = [];
    private readonly Dictionary<ServiceId, Ranges> _allowed = [];

    /// <summary>Whether a plan may leave such flows. <paramref name="image"/> is the content of the maps before it.</summary>
    public static bool MayFollow(IEnumerable<MapOperation> plan, MapImage image) => plan.Any(step => step switch
    {
        WriteBlock or RemoveServiceEntry or RemoveRange or RemoveAllowed or WriteDepartures { Services.IsEmpty: false } => true,
        WriteService write => write.Value.Flags.HasFlag(GaleServiceFlag.Allow)
            && image.Services.TryGetValue(write.Key, out GaleService before) && !before.Flags.HasFlag(GaleServiceFlag.Allow),
        WriteNode write => EndsFlows(image.Nodes[write.Index.Value], write.Value),
        _ => false,
    });

    public bool Contains(in GaleFlowKey key, in GaleFlow flow)
    {
        if (ServiceOf(key, IsOfAnotherReplica(flow)) is not { } service || _blocks.Contains(key.Source) || !IsAllowed(service, key.Source))
            return true;
        return key.Protocol == (byte)Protocol.Tcp && HasLostNode(flow, service);
    }

    /// <summary>Why the table does not let a flow continue at its node, also for UDP.</summary>
    /// <param name="node">Null if the table does not have it.</param>
    /// <param name="isCopy">See <see cref="ServiceOf"/>.</param>
    public ConnectionReason ReasonOf(in GaleFlowKey key, NodeRow? node, bool isCopy)
    {
        if (ServiceOf(key, isCopy) is not { } service)
            return ConnectionReason.ServiceRemoved;
        if (_blocks.Contains(key.Source))
            return ConnectionReason.ClientBlocked;
        if (!IsAllowed(service, key.Source))
            return ConnectionReason.ClientNotAllowed;
        if (node is null)
            return ConnectionReason.NodeRemoved;
        bool losesDatagrams = node.Flows == NodeFlows.KeepConnections && key.Protocol == (byte)Protocol.Udp;
        bool hasFailed = node.Flows is NodeFlows.Refuse or NodeFlows.RefuseSilent;
        if (!hasFailed && !losesDatagrams && !node.DepartedServices.Contains(service.Id))
            return ConnectionReason.None;
        if (node.IsFormer)
            return ConnectionReason.NodeRemoved;
        if (node.IsBanned)
            return ConnectionReason.NodeBanned;
        return hasFailed ? ConnectionReason.NodeFailed : ConnectionReason.NodeLeftService;
    }

    private static bool EndsFlows(GaleNode before, GaleNode after)
    {
        bool servedFlows = before != default && !before.Flags.HasFlag(GaleNodeFlag.Refuse);
        return servedFlows && (after.Flags.HasFlag(GaleNodeFlag.Refuse) || after.IsOtherThan(before));
    }

    private bool HasLostNode(in GaleFlow flow, ServiceRow service)
    {
        if (!_nodes.TryGetValue(flow.NodeIndex, out NodeRow? node) || node.Generation.Value != flow.NodeGeneration)
            return true;
        return node.Flows == NodeFlows.Refuse || node.DepartedServices.Contains(service.Id);
    }

    private bool IsAllowed(ServiceRow service, GaleAddress client) => service.Definition.Allow.IsEmpty
        || (CollectionsMarshal.GetValueRefOrAddDefault(_allowed, service.Id, out _) ??= new Ranges(service.Definition.Allow))
            .Contains(client);

    /// <summary>By address and port, as for packets: a service may have had another id when the flow began.</summary>
    /// <param name="isCopy">Whether another replica has opened the flow. Its destination can be that replica's own address.</param>
    public ServiceRow? ServiceOf(in GaleFlowKey key, bool isCopy)
    {
        (GaleAddress Address, ushort Port, byte Protocol, bool) to = (key.Destination, key.DestinationPort.Host, key.Protocol, isCopy);
        if (!_services.TryGetValue(to, out ServiceRow? service))
            _services[to] = service = Find(to.Address.ToIPAddress(), to.Port, (Protocol)to.Protocol, isCopy);
        return service;
    }

    public bool IsOfAnotherReplica(in GaleFlow flow) => _ownSources.Count > 0 && !_ownSources.Contains(flow.Source);

    private ServiceRow? Find(IPAddress address, ushort port, Protocol protocol, bool isCopy) => table.Services
        .Where(row => row.Protocol == protocol && row.Has(port))
        .Where(row => row.Address?.Equals(address) ?? (isCopy || binding.SelfAddresses.Contains(address)))
        .MinBy(row => row.Address is null);

    /// <summary>Ranges of clients, with one look-up for each length of a prefix.</summary>
    private sealed class Ranges
    {
        private readonly HashSet<(UInt128 Mask, UInt128 Bits)> _ranges = [];
        private readonly HashSet<UInt128> _masksV4 = [], _masksV6 = [];

        public Ranges(IEnumerable<ClientPrefix> prefixes)
        {
            foreach (GaleBlockKey range in prefixes.Select(GaleBlockKey.From))
            {
                UInt128 mask = range.PrefixLength == 0 ? 0 : UInt128.MaxValue << (128 - (int)range.PrefixLength);
                (range.Address.IsIPv4 ? _masksV4 : _masksV6).Add(mask);
                _ranges.Add((mask, Number(range.Address) & mask));
            }
        }

        public bool Contains(GaleAddress client)
        {
            foreach (UInt128 mask in client.IsIPv4 ? _masksV4 : _masksV6)
            {
                if (_ranges.Contains((mask, Number(client) & mask)))
                    return true;
            }

            return false;
        }

        private static UInt128 Number(GaleAddress address) =>
            BinaryPrimitives.ReadUInt128BigEndian(MemoryMarshal.AsBytes(new ReadOnlySpan<GaleAddress>(in address)));
    }
}
