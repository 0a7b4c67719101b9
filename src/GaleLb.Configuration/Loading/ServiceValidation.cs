using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Schema;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>Checks that services do not clash with each other or with the replica's own ports.</summary>
internal static class ServiceValidation
{
    public static void Check(
        ImmutableArray<ServiceSection> services, InterfaceSections interfaces, SectionValues quorum, SectionValues dataPlane)
    {
        if (services.Length > ForwardingTable.ServicesMax)
        {
            services[ForwardingTable.ServicesMax].Section.Error(ServiceKeys.Name,
                $"there are {services.Length} services; expected at most {ForwardingTable.ServicesMax}");
            return;
        }

        foreach (ServiceSection service in services.Where(s => s.Options.Addresses.Length > ServiceDefinition.AddressesMax)
            .DistinctBy(s => s.Section))
        {
            service.Section.Error(
                service.AddressesKey,
                $"has {service.Options.Addresses.Length} addresses; expected at most {ServiceDefinition.AddressesMax}");
        }

        foreach (ServiceSection service in services.Where(s => s.Options.Allow.Length > ServiceDefinition.AllowMax))
        {
            service.Section.Error(
                ServiceKeys.Allow,
                $"has {service.Options.Allow.Length} networks; expected at most {ServiceDefinition.AllowMax}");
        }

        CheckNames(services);
        CheckPorts(services, interfaces, quorum, dataPlane);
        CheckFrontends(services);
        CheckTargets(services);
        CheckProxyProtocol(services);
        CheckBackupNodes(services);
        CheckDirectReturn(services, quorum);
        WarnOfQuic(services);
    }

    /// <summary>With BGP, several replicas get the first connections of a client. Only a hash lets them choose the same node.</summary>
    public static void WarnOfSeparateChoices(ImmutableArray<ServiceSection> services)
    {
        foreach (ServiceSection service in services.Where(s => s.Options is { Persistence.TimeMs: > 0, Addresses.IsEmpty: false }))
        {
            if (service.Options.Scheduler.Implementation() is { Lookup: not RingLookup.Hash } scheduler)
            {
                service.Section.Warn(ServiceKeys.Scheduler,
                    $"with \"{scheduler.Name}\" and BGP, each replica chooses by itself, so the first connections of a client can reach "
                    + "different nodes despite persistence; expected \"maglev\"");
            }
        }
    }

    /// <summary>
    /// QUIC clients can continue a connection from another port (RFC 9000, section 9). With "five_tuple", they can then reach another node.
    /// </summary>
    private static void WarnOfQuic(ImmutableArray<ServiceSection> services)
    {
        const ushort quic = 443;
        INamedKey hash = ServiceKeys.Hash;
        foreach (ServiceSection service in services.Where(s =>
            s.Options.Protocol == Protocol.Udp && s.Options.Ports.Has(quic) && !s.Section.IsWritten(hash)))
        {
            service.Section.Warn(service.PortKey,
                $"UDP port {quic} is usually QUIC (HTTP/3), where a client that changes its port can lose its node; expected a service in "
                + "[[services]] with hash = \"source\"");
        }
    }

    private static void CheckNames(ImmutableArray<ServiceSection> services)
    {
        Dictionary<string, ServiceSection> byName = new(StringComparer.Ordinal);
        foreach (ServiceSection service in services.Where(s => !byName.TryAdd(s.Options.Name, s)))
        {
            INamedKey name = ServiceKeys.Name;
            int first = byName[service.Options.Name].Section.PositionOf(name).Line;
            service.Section.Error(name,
                $"\"{service.Options.Name}\" is already the name of the service on line {first}; expected every name once");
        }
    }

    /// <summary>
    /// Reports services on ports that gale-lb needs itself. At a replica's own addresses these ports take precedence, so that
    /// clients could never reach the service.
    /// </summary>
    private static void CheckPorts(
        ImmutableArray<ServiceSection> services, InterfaceSections interfaces, SectionValues quorum, SectionValues dataPlane)
    {
        Dictionary<ushort, string> taken = [];
        foreach ((string key, _, ushort port) in interfaces.ControlPorts())
        {
            taken.TryAdd(port, $"gale-lb itself listens there ({key})");
        }

        foreach (ReplicaAddress address in quorum.Get(LoadBalancerSchema.Quorum.Addresses))
        {
            taken.TryAdd(address.Port, $"replicas listen there ({quorum.PathOf(LoadBalancerSchema.Quorum.Addresses)})");
        }

        foreach (ushort port in dataPlane.Get(LoadBalancerSchema.DataPlane.ProtectedPorts))
        {
            taken.TryAdd(port, $"it is protected ({dataPlane.PathOf(LoadBalancerSchema.DataPlane.ProtectedPorts)})");
        }

        IPAddress[] replicas = [.. quorum.Get(LoadBalancerSchema.Quorum.Addresses).Select(replica => replica.Ip)];
        foreach (ServiceSection service in services.Where(s => s.Options.Addresses.IsEmpty || s.Options.Addresses.Intersect(replicas).Any())
            .DistinctBy(s => (s.Section, s.Options.Port)))
        {
            foreach (ushort port in taken.Keys.Where(p => service.Options.Ports.Has(p)).Order().Take(1))
            {
                service.Section.Error(service.PortKey,
                    $"{port} cannot be a service's port, because {taken[port]}; expected "
                    + $"{(service.Options.IsRange ? "a range without it" : "another port")}, or service addresses "
                    + "that are no replica's own");
            }
        }
    }

    private static void CheckFrontends(ImmutableArray<ServiceSection> services)
    {
        Dictionary<(string Address, Protocol Protocol), List<ServiceDefinition>> taken = [];
        foreach (ServiceSection service in services)
        {
            ServiceDefinition options = service.Options;
            foreach (IPAddress? address in options.Addresses.DefaultIfEmpty<IPAddress?>(null))
            {
                string where = address?.ToString() ?? "the replica's own address";
                if (!taken.TryGetValue((where, options.Protocol), out List<ServiceDefinition>? others))
                {
                    taken.Add((where, options.Protocol), others = []);
                }

                if (others.Find(o => o.Ports.FindShared(options.Ports) is not null) is { } other)
                {
                    service.Section.Error(service.PortKey,
                        $"{options.Ports.FindShared(other.Ports)} on {where} is already balanced by the service \"{other.Name}\"; "
                        + "expected another port or address");
                    break;
                }

                others.Add(options);
            }
        }
    }

    private static void CheckTargets(ImmutableArray<ServiceSection> services)
    {
        foreach (ServiceSection service in services)
        {
            if (service.Options.CheckPortFault is { } fault)
            {
                service.Section.Error("check.port", fault);
            }
        }

        INamedKey target = ServiceKeys.TargetPort;
        foreach (ServiceSection service in services.Where(
            s => s.Options.TargetPort + (s.Options.LastPort - s.Options.Port) > ushort.MaxValue))
        {
            int ports = service.Options.LastPort - service.Options.Port + 1;
            service.Section.Error(target,
                $"{ports} ports from {service.Options.TargetPort} on end beyond {ushort.MaxValue}; expected at most "
                + $"{ushort.MaxValue - ports + 1}");
        }
    }

    private static void CheckProxyProtocol(ImmutableArray<ServiceSection> services)
    {
        foreach (ServiceSection service in services.Where(
            s => s.Options is { ProxyProtocol: true } and not { Protocol: Protocol.Tcp, Forwarding: ForwardingMode.L4 }))
        {
            service.Section.Error(ServiceKeys.ProxyProtocol,
                service.Options.Protocol != Protocol.Tcp
                    ? "only TCP has a PROXY protocol header; expected protocol = \"tcp\", or nothing"
                    : "only \"l4\" hides the client's address from nodes; expected forwarding = \"l4\", or nothing");
        }
    }

    private static void CheckBackupNodes(ImmutableArray<ServiceSection> services)
    {
        INamedKey names = ServiceKeys.BackupNodes, others = ServiceKeys.MinNodes;
        foreach (ServiceSection service in services.Where(s => !s.Section.IsWrong(names)).DistinctBy(s => s.Section))
        {
            ImmutableArray<string> backups = service.Options.BackupNodes;
            if (backups.Length > ServiceDefinition.BackupNodesMax)
            {
                service.Section.Error(names, $"has {backups.Length} names; expected at most {ServiceDefinition.BackupNodesMax}");
            }
            else if (backups.IsEmpty && service.Section.IsGiven(others))
            {
                service.Section.Error(others, "there are no backup_nodes; expected those too, or nothing");
            }
        }
    }

    /// <summary>L3 and L2 nodes have the service address themselves, so no replica may use it.</summary>
    private static void CheckDirectReturn(ImmutableArray<ServiceSection> services, SectionValues quorum)
    {
        foreach (ServiceSection service in services.Where(s => s.Options.Forwarding != ForwardingMode.L4).DistinctBy(s => s.Section))
        {
            string mode = service.Options.Forwarding == ForwardingMode.L3 ? "l3" : "l2";
            if (service.Options.Addresses.IsEmpty && !service.Section.IsWrong(service.AddressesKey))
            {
                service.Section.Error(service.ForwardingKey,
                    $"\"{mode}\" needs addresses; expected service addresses that the nodes own and no replica uses");
            }

            if (service.Options.TargetPort != service.Options.Port)
            {
                INamedKey target = ServiceKeys.TargetPort;
                service.Section.Error(target,
                    $"{service.Options.TargetPort} cannot be: \"{mode}\" leaves packets as they are; expected {service.Options.Port}, the "
                    + "service's port, or nothing");
            }

            CheckNoReplicas(service, quorum, $"; expected one that only {mode} nodes own");
        }
    }

    /// <summary>Reports the service's addresses that belong to replicas.</summary>
    /// <param name="expected">The end of the message.</param>
    public static void CheckNoReplicas(ServiceSection service, SectionValues quorum, string expected) =>
        CheckNoReplicas(service.Section, service.AddressesKey, service.Options.Addresses, quorum, expected);

    /// <summary>Reports the addresses of a key that belong to replicas.</summary>
    /// <param name="expected">The end of the message.</param>
    public static void CheckNoReplicas(
        SectionValues section, INamedKey key, ImmutableArray<IPAddress> addresses, SectionValues quorum, string expected)
    {
        ImmutableArray<ReplicaAddress> replicas = quorum.Get(LoadBalancerSchema.Quorum.Addresses);
        for (int i = 0; i < addresses.Length; i++)
        {
            if (replicas.Any(r => r.Ip.Equals(addresses[i])))
            {
                section.Error(key, i,
                    $"{addresses[i]} is a replica's own address ({quorum.PathOf(LoadBalancerSchema.Quorum.Addresses)}){expected}");
            }
        }
    }
}
