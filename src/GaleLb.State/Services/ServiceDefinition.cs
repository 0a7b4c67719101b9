using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Scheduling;
using GaleLb.State.Texts;

namespace GaleLb.State.Services;

/// <summary>
/// A service as defined in a configuration file or a request. If <paramref name="Addresses"/> is empty (<em>self</em>), each replica uses
/// its own public address. <paramref name="TargetPort"/> is the port on the nodes. <see cref="ServiceKeys"/> describes its keys.
/// </summary>
public sealed partial record ServiceDefinition(
    string Name, ImmutableArray<IPAddress> Addresses, ushort Port, Protocol Protocol, ForwardingMode Forwarding,
    HashPolicy Hash, ushort TargetPort, Scheduler Scheduler = Scheduler.Maglev)
{
    public const int AddressesMax = 64;
    public const int AllowMax = 128;

    private readonly bool? _targetPortSet;
    private readonly ushort? _lastPort;

    /// <summary>The last port of a range; otherwise equal to <see cref="Port"/>.</summary>
    public ushort LastPort
    {
        get => _lastPort ?? Port;
        init => _lastPort = value;
    }

    public bool IsRange => LastPort != Port;

    /// <summary>The ports of a list after <see cref="Port"/>. Checks and probes use only that first one.</summary>
    public ImmutableArray<ushort> FurtherPorts { get; init; } = [];

    public bool IsList => !FurtherPorts.IsEmpty;

    public ServicePorts Ports => new(Port, LastPort) { Further = FurtherPorts };

    /// <summary>
    /// Whether each port leads to a port of its own on the nodes, whatever port a node has. That holds for a range, and for a list
    /// without a target port.
    /// </summary>
    public bool MapsEachPort => IsRange || (this is { IsList: true, TargetPortSet: false } && TargetPort == Port);

    /// <summary>The number of rows in the forwarding table: one for each address, and one for <em>self</em>.</summary>
    public int Rows => Math.Max(1, Addresses.Length);

    /// <summary>
    /// Whether the target port was set explicitly. If so, it takes precedence over the port that a node reports (service_port). Earlier
    /// state versions do not store this. There, a target port counts as set if it differs from the service's own port.
    /// </summary>
    public bool TargetPortSet
    {
        get => _targetPortSet ?? TargetPort != Port;
        init => _targetPortSet = value;
    }

    /// <summary>Whether nodes get a PROXY protocol header with the client's address before the data of each connection.</summary>
    public bool ProxyProtocol { get; init; }

    /// <summary>The networks whose clients may use the service. Empty: everyone may.</summary>
    public ImmutableArray<ClientPrefix> Allow { get; init; } = [];

    public const int BackupNodesMax = 64;
    public const int MinNodesMax = 1000;

    /// <summary>
    /// Names of nodes that get connections only while fewer than <see cref="MinNodes"/> others can. A <c>*</c> at the end stands for any
    /// text.
    /// </summary>
    public ImmutableArray<string> BackupNodes { get; init; } = [];

    public ushort MinNodes { get; init; } = 1;

    /// <summary>The time over which a node that begins to get connections reaches its weight; 0 for none.</summary>
    public long SlowStartMs { get; init; }

    /// <summary>How to check the service on nodes; null for the default of its protocol.</summary>
    public ServiceCheck? HealthCheck { get; init; }

    /// <summary>The check that applies in every state version. <see cref="CheckIn"/> adds the default of UDP.</summary>
    public ServiceCheck? EffectiveCheck => HealthCheck ?? (IsCheckable ? ServiceCheck.Default : null);

    /// <summary>Returns the check that applies; null if there is none. The ports of a range may be open only while they are used.</summary>
    public ServiceCheck? CheckIn(uint stateVersion) => HasDefaultUdpCheckIn(stateVersion) ? ServiceCheck.DefaultUdp : EffectiveCheck;

    /// <summary>Whether the service has <see cref="ServiceCheck.DefaultUdp"/> because it names no check.</summary>
    public bool HasDefaultUdpCheckIn(uint stateVersion) =>
        stateVersion >= StateVersions.SafeDefaults && this is { HealthCheck: null, Protocol: Protocol.Udp, IsRange: false };

    /// <summary>Why the check needs a port; null if it has one, or can use that of the service.</summary>
    public string? CheckPortFault => (HealthCheck, Port) switch
    {
        ({ Port: 0 } check, _) when !HasPortFor(check) => "a port is expected, because the service has no single TCP port",
        ({ Port: 0, Type: CheckType.Https or CheckType.Tls }, 80) or ({ Port: 0, Type: CheckType.Http }, 443) when MapsEachPort =>
            $"a port is expected, because the first one of the list, {Port}, is unusual for this type of check",
        _ => null,
    };

    private bool IsCheckable => Protocol == Protocol.Tcp && !IsRange;

    private bool HasPortFor(ServiceCheck check) => !IsRange && (Protocol == Protocol.Tcp || check.SpeaksUdp);

    /// <summary>The port on which a node receives the service's packets; the first one of a range or list.</summary>
    /// <param name="nodePort">The port that the node has for all services; 0 for none.</param>
    public ushort PortOn(ushort nodePort)
    {
        if (Forwarding != ForwardingMode.L4)
            return Port;
        return MapsEachPort || TargetPortSet || nodePort == 0 ? TargetPort : nodePort;
    }

    /// <summary>All ports on which a node receives the service's packets.</summary>
    /// <param name="nodePort">As in <see cref="PortOn"/>.</param>
    public ServicePorts PortsOn(ushort nodePort)
    {
        if (IsList && (MapsEachPort || Forwarding != ForwardingMode.L4))
            return Ports;
        ushort first = PortOn(nodePort);
        return new(first, (ushort)Math.Min(first + (LastPort - Port), ushort.MaxValue));
    }

    /// <summary>Whether the server at a port of a node expects a PROXY protocol header.</summary>
    /// <param name="nodePort">As in <see cref="PortOn"/>.</param>
    public bool ExpectsHeaderAt(int port, ushort nodePort) => ProxyProtocol && PortsOn(nodePort).Has(port);

    /// <summary>Whether another definition has the same check, target port and PROXY header.</summary>
    public bool HasTargetOf(ServiceDefinition other) =>
        (HealthCheck, TargetPort, TargetPortSet, ProxyProtocol)
        == (other.HealthCheck, other.TargetPort, other.TargetPortSet, other.ProxyProtocol);

    /// <summary>The first state version that can store this definition.</summary>
    public uint StateVersionMin =>
        Math.Max(KeysVersionMin, TargetPortSet == (TargetPort != Port) ? 1 : StateVersions.TargetPortSet);

    private uint KeysVersionMin =>
        Math.Max(ServiceKeys.All.StateVersionMinOf(SpelledFor(stateVersion: 1)), HealthCheck?.TimesVersionMin ?? 1);

    /// <summary>Returns the definition as a state version can store it; null if it would become a different service.</summary>
    public ServiceDefinition? For(uint stateVersion)
    {
        if (stateVersion < KeysVersionMin)
            return null;
        ServiceDefinition spelled = SpelledFor(stateVersion);
        return stateVersion >= StateVersions.TargetPortSet ? spelled : spelled with { TargetPortSet = TargetPort != Port };
    }

    /// <summary>Returns the invalid field and the reason; null if the service can be added.</summary>
    public (string Field, string Message)? Check(uint stateVersion = ClusterState.StateVersionMax)
    {
        if (NameRules.CheckService(Name) is { } name)
            return ("name", name);
        if (Port == 0)
            return ("port", "a port is from 1 to 65535, not 0");
        if (LastPort < Port)
            return ("last_port", $"the last port of a range must not be below the first; {LastPort} is below {Port}");
        if (Ports.FindListFault() is { } list)
            return ("port", list);
        if (TargetPort == 0)
            return ("target_port", "a port is from 1 to 65535, not 0");
        if (TargetPort + (LastPort - Port) > ushort.MaxValue)
            return ("target_port", $"a range of {LastPort - Port + 1} ports that starts at {TargetPort} ends beyond 65535");
        if (Addresses.Length > AddressesMax)
            return ("addresses", $"a service has at most {AddressesMax} addresses, not {Addresses.Length}");
        for (int i = 0; i < Addresses.Length; i++)
        {
            if (NodeDescription.CheckAddress(Addresses[i]) is { } wrong)
                return ("addresses", wrong);
            if (Addresses.AsSpan(0, i).IndexOf(Addresses[i]) >= 0)
                return ("addresses", $"{Addresses[i]} is listed twice");
        }
        if (Forwarding != ForwardingMode.L4 && Addresses.IsEmpty)
            return ("addresses", $"forwarding {Forwarding} needs addresses that are not a replica's own; none is given");
        if (Forwarding != ForwardingMode.L4 && TargetPort != Port)
            return ("target_port", $"forwarding {Forwarding} cannot change the port from {Port} to {TargetPort}");
        if (ProxyProtocol && Protocol != Protocol.Tcp)
            return ("proxy_protocol", "only TCP services can have a PROXY protocol header");
        if (ProxyProtocol && Forwarding != ForwardingMode.L4)
        {
            return ("proxy_protocol", $"forwarding {Forwarding} does not change packets, so nodes see the client's address without a "
                + "PROXY protocol header");
        }

        if (ClientPrefix.CheckList(Allow, AllowMax) is { } allow)
            return ("allow", allow);

        // Stored answers have the field of the first fault, so the order of released rules never changes.
        if ((CheckBackupNodes() ?? ServiceKeys.SlowStart.Check(this)) is { } ofNodes)
            return ofNodes;
        if (CheckPolicy() is { } policy)
            return policy;
        if (HealthCheck?.Check(stateVersion) is { } check)
            return ($"check.{check.Field}", check.Message);
        return CheckPortFault is { } fault ? ("check.port", fault) : ServiceKeys.All.FindFault(this);
    }

    private (string Field, string Message)? CheckBackupNodes()
    {
        if (BackupNodes.Length > BackupNodesMax)
            return ("backup_nodes", $"a service has at most {BackupNodesMax} names of backup nodes, not {BackupNodes.Length}");
        for (int i = 0; i < BackupNodes.Length; i++)
        {
            if (CheckBackupNode(BackupNodes[i]) is { } wrong)
                return ("backup_nodes", wrong);
            if (BackupNodes.AsSpan(0, i).IndexOf(BackupNodes[i]) >= 0)
                return ("backup_nodes", $"'{BackupNodes[i]}' is listed twice");
        }

        if (ServiceKeys.MinNodes.Check(this) is { } beyondLimits)
            return beyondLimits;
        return MinNodes != 1 && BackupNodes.IsEmpty ? ("min_nodes", "it needs backup_nodes, which are missing") : null;
    }

    /// <summary>Returns why a text is neither the name of a node nor the beginning of one followed by <c>*</c>; null if it is.</summary>
    public static string? CheckBackupNode(string text) => text switch
    {
        "*" => "'*' would make all nodes backup nodes",
        [.. var beginning, '*'] => NameRules.CheckNode(beginning),
        _ => NameRules.CheckNode(text),
    };

    /// <summary>Compares by value, including the order of the addresses.</summary>
    public bool Equals(ServiceDefinition? other) => ReferenceEquals(this, other) || ServiceKeys.All.AreSame(this, other);

    public override int GetHashCode() => HashCode.Combine(Name, Port, Protocol, TargetPort);

    public override string ToString() => $"{Name} {Describe()}";

    /// <summary>Events store this text, so the keys before <see cref="Policy"/> keep the forms that they were released with.</summary>
    internal StateText Describe()
    {
        List<StateText> options = [Hash == HashPolicy.Source ? TextCode.Source : TextCode.FiveTuple];
        if (Scheduler != Scheduler.Maglev)
            options.Add(Scheduler.Implementation().Name);
        if (TargetPortSet != (TargetPort != Port))
            options.Add(TargetPortSet ? TextCode.TargetPortSet : TextCode.TargetPortNotSet);
        if (ProxyProtocol)
            options.Add(TextCode.ProxyProtocol);
        if (!Allow.IsEmpty)
            options.Add($"allow {string.Join(',', Allow)}");
        if (HealthCheck is not null)
            options.Add($"check {HealthCheck}");
        if (!BackupNodes.IsEmpty)
            options.Add($"backup_nodes {string.Join(',', BackupNodes)} below {MinNodes}");
        if (SlowStartMs > 0)
            options.Add($"slow_start {SlowStartMs} ms");
        options.AddRange(Policy.Select(setting => (StateText)$"{setting.Key} {setting.Value}"));
        return new StateText(
            TextCode.Service, Name, Protocol == Protocol.Udp ? TextCode.Udp : TextCode.Tcp, string.Join(',', Addresses),
            Ports.ToString(), IsList ? PortsOn(nodePort: 0).ToString() : (StateText)TargetPort,
            Forwarding switch { ForwardingMode.L4 => TextCode.L4, ForwardingMode.L3 => TextCode.L3, _ => TextCode.L2 },
            new StateText(TextCode.List, [.. options]));
    }
}
