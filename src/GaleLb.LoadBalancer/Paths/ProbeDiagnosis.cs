using System.Collections.Immutable;
using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Probes a node as clients would reach it. A probe with the addresses of a check then tells which difference matters.</summary>
internal sealed class ProbeDiagnosis(PathProber prober, bool hasSourceNat)
{
    private const ushort SmallMss = 536;

    /// <param name="isOfGroup">The service is a controller's.</param>
    /// <param name="isSample">Replicas compare whether they reach this node, so that it needs a probe in any case.</param>
    /// <param name="mss">If a SYN with this padding passes, it is the only one. Null to begin with a small SYN.</param>
    /// <param name="wasDown">The last probes have failed, so that both kinds are sent at once, and no large one.</param>
    public async Task<ProbeOutcome> RunAsync(
        ServiceRow service, NodeRecord node, bool isOfGroup, bool isSample, ushort? mss, bool wasDown)
    {
        NodeProbe direct = PathProber.DirectProbeOf(service, node);
        ImmutableArray<NodeProbe> probes = ProbesOf(service, direct, isOfGroup);
        bool isUdp = service.Protocol == Protocol.Udp, hasFailed = wasDown;
        if (mss is { } known && !isUdp && !probes.IsEmpty)
        {
            if ((await Task.WhenAll(probes.Select(probe => prober.SendAsync(probe with { PaddedForMss = known })))).All(Passes))
                return ProbeOutcome.Passed with { Mss = known };
            hasFailed = true;
        }

        Task<ProbeResult>? comparing = hasFailed && !probes.IsEmpty ? prober.SendAsync(direct) : null;
        ProbeResult[] results = await Task.WhenAll(probes.Select(prober.SendAsync));
        if (results.DefaultIfEmpty().Any(result => result.Answer == ProbeAnswer.Unknown))
            return isSample ? await WithReachAsync(ProbeOutcome.Unknown) : ProbeOutcome.Unknown;
        int failed = Array.FindIndex(results, result => !Passes(result));
        if (failed < 0)
            return await ProbeMtuAsync(probes[0], isUdp || wasDown ? default : results[0].Mss);
        comparing = probes[failed] == direct ? Task.FromResult(results[failed]) : comparing ?? prober.SendAsync(direct);
        ProbeAnswer compared = (await comparing).Answer;
        if (results[failed].Answer == ProbeAnswer.Silent && MayDropOnlyProbes(service, compared))
            return await WithReachAsync(ProbeOutcome.Unknown);
        ProbeOutcome outcome = Describe(probes[failed], results[failed].Answer, compared) with { StopsAll = !results.Any(Passes) };
        if (isUdp)
            outcome = outcome with { Message = $"{outcome.Message} (the probe uses TCP, and a reset would do)" };
        return outcome.StopsAll ? await WithReachAsync(outcome) : outcome with { ReachesNode = true };

        bool Passes(ProbeResult result) => PathPolicy.Passes(result.Answer, PathPolicy.MayRefuse(service));

        async Task<ProbeOutcome> WithReachAsync(ProbeOutcome found)
        {
            ProbeAnswer answer = (await (comparing ?? prober.SendAsync(direct))).Answer;
            if (answer == ProbeAnswer.Unknown && !isSample)
                return found;
            if (isSample && answer is ProbeAnswer.Unknown or ProbeAnswer.Unresolved)
                answer = await prober.ConnectAsync(direct);
            return found with { ReachesNode = PathPolicy.Passes(answer, PathPolicy.MayRefuseAtNode(service)) };
        }
    }

    /// <summary>Whether a firewall that is right for the clients explains a silent probe.</summary>
    private bool MayDropOnlyProbes(ServiceRow service, ProbeAnswer direct)
    {
        // Only a reset shows that the firewall admits TCP for which there is no server.
        if (service.Protocol == Protocol.Udp)
            return direct != ProbeAnswer.Refused;
        bool isLikeAClient = service is { Forwarding: ForwardingMode.L4, IsRange: false } && hasSourceNat;
        return !isLikeAClient && direct is ProbeAnswer.Silent or ProbeAnswer.Unknown;
    }

    private ImmutableArray<NodeProbe> ProbesOf(ServiceRow service, NodeProbe direct, bool isOfGroup)
    {
        // kube-proxy takes packets for a service address only with the service's protocol, and only from its allowed clients.
        bool isFiltered = isOfGroup && (service.Protocol == Protocol.Udp || !service.Definition.Allow.IsEmpty);
        return isFiltered && service.Forwarding != ForwardingMode.L4 ? [] : prober.ClientProbesOf(service, direct);
    }

    private async Task<ProbeOutcome> ProbeMtuAsync(NodeProbe probe, ushort mss)
    {
        if (mss == 0)
            return ProbeOutcome.Passed;
        if (await prober.SendAsync(probe with { PaddedForMss = mss }) is not { Answer: ProbeAnswer.Silent } large)
            return ProbeOutcome.Passed with { Mss = mss };
        // The size must be the cause, not the padding or a limit of SYNs.
        if (!(await prober.SendAsync(probe with { PaddedForMss = SmallMss })).IsAnswered)
            return ProbeOutcome.Passed with { Mss = 0 };
        string message = $"small packets reach the node, but those of {large.Length} bytes do not, so uploads hang; "
            + "raise the MTU on the way, or set the smallest one as the mtu of this replica's route to the node";
        return new ProbeOutcome(FindingCode.MtuTooSmall, message) { StopsAll = false, ReachesNode = true };
    }

    /// <summary>The message lacks the node's address, so that nodes with the same fault share a line of galectl.</summary>
    private static ProbeOutcome Describe(NodeProbe probe, ProbeAnswer answer, ProbeAnswer direct)
    {
        string target = probe.ServiceAddress is { } service ? $"{new IPEndPoint(service, probe.Port)}" : $"port {probe.Port}";
        if (answer == ProbeAnswer.Unresolved)
        {
            return new ProbeOutcome(
                FindingCode.NodeUnreached,
                "there is no route to the node, or its next hop does not answer; check the node's address, routes and cables");
        }

        bool dependsOnSource = answer != direct && direct is ProbeAnswer.Accepted or ProbeAnswer.Refused;
        bool isLocalAndSilent = answer == ProbeAnswer.Silent && direct == ProbeAnswer.Unknown;
        if (probe.Source is not null && (dependsOnSource || isLocalAndSilent))
        {
            return new ProbeOutcome(
                FindingCode.SourceBlocked,
                $"{target} takes no connections from this replica's source address {probe.Source}; admit that address in the "
                + "node's firewall, and check that it is routed here and that no other machine has it");
        }

        return (answer, probe) switch
        {
            (ProbeAnswer.Refused, _) => new ProbeOutcome(
                FindingCode.PortClosed,
                $"the node refuses connections to {target}; let its server listen there, or correct the service's port"),
            (_, { IsTunneled: true }) => new ProbeOutcome(
                FindingCode.TunnelSilent,
                $"the node does not answer for {target} through the tunnel; it needs the service address and must "
                + "decapsulate where the packets arrive (gale-node: mode = \"l3\"), and routers and firewalls must pass IP in IP"),
            (_, { ServiceAddress: not null }) => new ProbeOutcome(
                FindingCode.ServiceAddressSilent,
                $"the node does not answer for {target} at its MAC address; it needs the service address (gale-node: mode = \"l2\"), "
                + "and its firewall must admit it"),
            _ => new ProbeOutcome(
                FindingCode.NodeUnreached,
                $"{target} does not answer {probe.Source?.ToString() ?? "this replica"}; admit that port in the firewalls on the way, or "
                + "correct the service's port"),
        };
    }
}
