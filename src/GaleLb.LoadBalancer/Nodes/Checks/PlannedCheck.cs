using System.Net;
using GaleLb.Checks;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Checks;

/// <summary>How the replicas check one service on a defined node.</summary>
/// <param name="IsTrial">The service holds its change. This is the new check, which decides nothing about the node.</param>
/// <param name="NewPort">A changed port of the service that the check does not use. It must not refuse connections.</param>
internal sealed record PlannedCheck(
    ServiceRecord Service, ServiceCheck Check, IPEndPoint Target, bool ExpectsHeader, bool IsTrial, IPEndPoint? NewPort)
{
    public DefaultUdpRole Role { get; init; }

    /// <param name="services">All services of the node.</param>
    public static IEnumerable<PlannedCheck> Of(NodeRecord node, ServiceRecord[] services, uint stateVersion)
    {
        ServiceDefinition[] withHeader = [.. services.Select(s => s.Checked).Where(s => s.ProxyProtocol)];
        ServiceDefinition[] withNewHeader = [.. services.Select(s => s.Definition).Where(s => s.ProxyProtocol)];
        foreach (ServiceRecord service in services)
        {
            bool isChanging = service.Pending is { IsNew: false };
            if ((!isChanging || service.IsHeld) && Plan(service, service.Checked, node.ForwardedPort, withHeader) is { } present)
                yield return present;
            if (isChanging && Plan(service, service.Definition, node.Port, withNewHeader) is { } next)
                yield return next with { IsTrial = service.IsHeld, NewPort = FindNewPort(service, node, next.Target) };
        }

        PlannedCheck? Plan(ServiceRecord service, ServiceDefinition defined, ushort nodePort, ServiceDefinition[] senders)
        {
            if (defined.CheckIn(stateVersion) is not { } check)
                return null;
            IPEndPoint target = new(node.Place!.Address, check.Port != 0 ? check.Port : defined.PortOn(nodePort));
            return new(service, check, target, senders.Any(s => s.ExpectsHeaderAt(target.Port, nodePort)), IsTrial: false, NewPort: null)
            {
                Role = RoleOf(service, defined, stateVersion),
            };
        }
    }

    /// <summary>With L2 and L3, a server may listen only at the service's address, where no replica can ask it.</summary>
    public static DefaultUdpRole RoleOf(ServiceRecord service, ServiceDefinition defined, uint stateVersion)
    {
        if (!defined.HasDefaultUdpCheckIn(stateVersion))
            return DefaultUdpRole.None;
        return defined.Forwarding != ForwardingMode.L4 || service.HasAddedCheck(defined) ? DefaultUdpRole.Compares : DefaultUdpRole.Decides;
    }

    /// <summary>A node whose new port refuses stays out after the change has taken effect, until that port opens.</summary>
    public PlannedCheck KeepClosedPort(IEnumerable<CheckedService> running, NodeRecord node)
    {
        if (Service is not { Pending: null, Definition: { Protocol: Protocol.Tcp, Forwarding: ForwardingMode.L4 } })
            return this;
        IPEndPoint? closed = running.FirstOrDefault(s => s is { IsTrial: false, PortTrial.Target: not null })?.NewPort;
        return closed?.Equals(new IPEndPoint(Target.Address, Service.Definition.PortOn(node.Port))) == true
            ? this with { NewPort = closed }
            : this;
    }

    /// <summary>Whether a running check can go on as this one. The results of a trial may be too old to choose the nodes by.</summary>
    public bool Continues(CheckedService running) => (IsTrial || !running.IsTrial)
        && (Check, Target, ExpectsHeader, NewPort, Role)
            .Equals((running.Check, running.Target, running.ExpectsHeader, running.NewPort, running.Role));

    /// <summary>Whether the results of another service count for this one. Their fallbacks can differ while these are not in use.</summary>
    public bool CanJoin(CheckedService other)
    {
        if (!Check.HasFallback || !other.Check.HasFallback)
            return Continues(other);
        return other.Last is { IsRefusal: false } && Check.WithoutFallback() == other.Check.WithoutFallback()
            && (this with { Check = other.Check }).Continues(other);
    }

    /// <summary>A connection that only asks whether a port of the service is open.</summary>
    public static CheckTarget PortCheckOf(ServiceDefinition service, IPEndPoint port) =>
        new(ServiceCheck.Default, port) { ExpectsHeader = service.ProxyProtocol };

    /// <summary>The same for the clients' port. It is null if the check uses that port, or if a refusal there says nothing.</summary>
    public static CheckTarget? FindClientPortCheck(ServiceDefinition service, NodeRecord node, IPEndPoint checkedPort)
    {
        IPEndPoint port = new(checkedPort.Address, service.PortOn(node.ForwardedPort));
        return HasOneTcpPort(service) && service.Probes && !port.Equals(checkedPort) ? PortCheckOf(service, port) : null;
    }

    private static bool HasOneTcpPort(ServiceDefinition service) =>
        service is { Protocol: Protocol.Tcp, Forwarding: ForwardingMode.L4, IsRange: false };

    private static IPEndPoint? FindNewPort(ServiceRecord service, NodeRecord node, IPEndPoint checkedPort)
    {
        if (!HasOneTcpPort(service.Definition) || service.Pending?.Former is null)
            return null;
        ushort port = service.Definition.PortOn(node.Port);
        return port == checkedPort.Port || port == service.Forwarded.PortOn(node.ForwardedPort) ? null : new(checkedPort.Address, port);
    }
}
