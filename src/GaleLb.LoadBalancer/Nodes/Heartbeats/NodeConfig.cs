using System.Net;
using GaleLb.LoadBalancer.Local;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>
/// The configuration that nodes request before their first heartbeat. It has a new version after each relevant change; the
/// versions of other replicas differ.
/// </summary>
/// <param name="readAllowed">Returns the networks in which nodes may be; null for all.</param>
internal sealed class NodeConfig(StateStore store, Func<IReadOnlyCollection<IPNetwork>?> readAllowed)
{
    private readonly Lock _gate = new();
    private ClusterState? _described;
    private IReadOnlyCollection<IPNetwork>? _allowed;
    private GetConfigResponse _current = new();

    /// <summary>Not to be changed: others read it too.</summary>
    public GetConfigResponse Current
    {
        get
        {
            ClusterState state = store.State;
            lock (_gate)
            {
                if (readAllowed() is var allowed && !ReferenceEquals(allowed, _allowed))
                    (_allowed, _described) = (allowed, null);
                if (ReferenceEquals(state.Services, _described?.Services) && ReferenceEquals(state.NodeHealth, _described?.NodeHealth)
                    && state.StateVersion == _described?.StateVersion)
                {
                    return _current;
                }
                // A new ring also changes the service record. Nodes do not need to know.
                GetConfigResponse next = Describe(state, _current.ConfigVersion);
                next.AllowedNetworks.AddRange((allowed ?? []).Distinct().Select(network => network.ToString()));
                next.StateIndex = _current.StateIndex;
                if (!next.Equals(_current))
                {
                    next.ConfigVersion++;
                    next.StateIndex = state.AppliedIndex.Value;
                    _current = next;
                }

                _described = state;
                return _current;
            }
        }
    }

    private static GetConfigResponse Describe(ClusterState state, ulong version)
    {
        GetConfigResponse response = new()
        {
            ClusterId = state.ClusterId.ToString(),
            HeartbeatIntervalMs = (uint)state.NodeHealth.HeartbeatIntervalMs,
            ChecksTimeoutMs = (uint)state.NodeHealth.ChecksTimeoutMs,
            ChecksBeforeRouting = (uint)state.NodeHealth.ChecksBeforeRouting,
            ConfigVersion = version,
            ChecksIndex = state.FindChecksIndex().Value,
        };
        foreach (ServiceRecord service in state.Services.Values)
        {
            ServiceConfig defined = Describe(service, service.Definition, state);
            (uint, bool) port = (defined.TargetPort, defined.TargetPortSet);
            (uint, bool) former = (service.Forwarded.TargetPort, service.Forwarded.TargetPortSet || service.Forwarded.MapsEachPort);
            if (service.Pending is { Former: not null } && former != port)
                (defined.FormerTargetPort, defined.FormerTargetPortSet) = former;
            else if (service.Pending is { IsNew: false, Former: null })
                (defined.FormerTargetPort, defined.FormerTargetPortSet) = port;
            response.Services.Add(service.IsHeld ? Describe(service, service.Checked, state) : defined);
            if (service.IsHeld)
                response.Trials.Add(defined);
        }

        return response;
    }

    private static ServiceConfig Describe(ServiceRecord service, ServiceDefinition definition, ClusterState state)
    {
        ServiceConfig config = new()
        {
            Name = definition.Name,
            Group = definition.Group,
            Protocol = definition.Protocol.ToString().ToLowerInvariant(),
            Port = definition.Port,
            LastPort = definition.IsRange ? definition.LastPort : 0u,
            TargetPort = definition.TargetPort,
            Forwarding = definition.Forwarding.ToString().ToLowerInvariant(),
            UsesLoad = definition.Scheduler.Implementation().UsesLoad,
            ProxyProtocol = definition.ProxyProtocol,
            TargetPortSet = definition.TargetPortSet || definition.MapsEachPort,
            RequiresCheck = definition.HealthCheck is not null && state.StateVersion >= StateVersions.SafeDefaults,
            HasDefaultUdpCheck = definition.HasDefaultUdpCheckIn(state.StateVersion),
            HasAddedCheck = service.HasAddedCheck(definition),
        };
        long graceMs = definition.FlowGraceMs ?? state.NodeHealth.FlowGraceMs;
        if (definition.Forwarding != ForwardingMode.L4)
            config.FlowGraceMs = graceMs == ServiceDefinition.Forever ? ulong.MaxValue : (ulong)graceMs;
        if (definition.HealthCheck is { } check)
            CheckMessages.AddTo(config, check);
        // Nodes that do not know the default run it as a named check. They would fail where it cannot reach a server that works.
        if (config is { HasDefaultUdpCheck: true, HasAddedCheck: false } && definition.Forwarding == ForwardingMode.L4)
            CheckMessages.AddTo(config, ServiceCheck.DefaultUdp);
        config.FurtherPorts.AddRange(definition.PortsOn(nodePort: 0).Further.Select(port => (uint)port));
        config.Addresses.AddRange(definition.Addresses.Select(a => a.ToString()));
        return config;
    }
}
