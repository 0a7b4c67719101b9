using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.State.Rules;

/// <summary>
/// Keeps clients at their ports on the nodes while a change from or to a list of ports waits for its checks. The former target port has
/// another meaning beside other ports, so it cannot simply stay.
/// </summary>
internal static class PortListRules
{
    /// <summary>Returns the former definition with a target port and check that have the same effects beside the new ports.</summary>
    public static ServiceDefinition Translate(Transition t, ServiceDefinition former, ServiceDefinition after)
    {
        if (!former.IsList && !after.IsList)
            return former;
        if ((former.MapsEachPort && former.TargetPort == former.Port) || former.Forwarding != ForwardingMode.L4)
            return WithSamePorts(t, former, after);
        if (!after.IsList || former.TargetPortSet || former.TargetPort != after.Port)
            return former;
        // A list would ignore the ports of nodes, unless it has another target port for the nodes without one.
        ushort[] used = [.. t.State.Nodes.Values.Where(former.Includes).Select(node => node.ForwardedPort)];
        ushort other = Array.Find(used, port => port != after.Port);
        return other == 0 || used.Contains(default) ? former : former with { TargetPort = other, TargetPortSet = false };
    }

    /// <summary>Clients reach the port that they connect to, and the check stays at the port that was the first one.</summary>
    private static ServiceDefinition WithSamePorts(Transition t, ServiceDefinition former, ServiceDefinition after)
    {
        ServiceDefinition same = former with
        {
            TargetPort = after.Port,
            TargetPortSet = after is { Ports.IsSingle: true, Forwarding: ForwardingMode.L4 },
        };
        return former.Port != after.Port && former.CheckIn(t.State.StateVersion) is { Port: 0 } check
            ? same with { HealthCheck = check with { Port = former.Port } }
            : same;
    }
}
