using GaleLb.DataPlane.Probes;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>Says where the packets of failing clients stop, if no probe tells more. Not thread-safe.</summary>
internal sealed class TrafficDiagnosis(IPathObserver observer, bool hasSourceNat)
{
    private const int UnsentRoundsMin = 5;

    /// <summary>A node sends only about one "port unreachable" a second, however many datagrams it refuses.</summary>
    private const int UnreachablesMin = 5;

    /// <summary>For how many rounds with answers in a row the last client of a UDP address could get none.</summary>
    private Dictionary<ClientPath, (long Answered, int Rounds, string? Obstacle)> _unsent = [];

    /// <summary>Why the failing clients of TCP addresses get no answers.</summary>
    private Dictionary<ClientPath, string?> _obstacles = [];

    /// <summary>Returns null if such a service may see this without a fault.</summary>
    public Finding? Describe(ClientPath path, FailingPath failing, ServiceDefinition service)
    {
        Handshakes counts = failing.Traffic.Failed;
        // With such a hash, one sender decides what a node sees.
        bool mayBeOneSender = failing.OthersSucceed && service.Hash == HashPolicy.Source;
        if (service.Forwarding != ForwardingMode.L4)
        {
            return mayBeOneSender || failing.IsStranger ? null : path.Describe(
                FindingCode.ClientSilent,
                "clients send SYNs and complete no handshake; check the node's route to them, "
                + "its rp_filter, firewall and service address, and gateways that filter by source address or connection state");
        }

        if (counts.Answered > 0)
            return failing.OthersSucceed || _obstacles.ContainsKey(path.ToAllNodes) ? null : DescribeAnswered(path.ToAllNodes);
        bool isRefused = 2 * counts.Refused >= counts.Begun || (failing.Traffic.IsUdp && counts.Refused >= UnreachablesMin);
        if (isRefused && failing.Traffic.IsStillRefused)
        {
            return service.IsRange ? null : path.Describe(
                FindingCode.PortClosed, "the node refuses all clients; check target_port, and the address on which its server listens");
        }

        bool answersDatagrams = failing.OthersSucceed || IsAsked(service);
        bool expectsAnswers = !failing.Traffic.IsUdp || (answersDatagrams && !mayBeOneSender);
        return expectsAnswers ? path.Describe(FindingCode.NodeSilent, $"no answer to clients arrives; {SilenceAdvice(service)}") : null;
    }

    /// <summary>Failures need not last if the kernel shows their cause. Called in each round, before <see cref="Describe"/>.</summary>
    public IEnumerable<Finding> FindUnsentSegments(TrafficRecord traffic, TimeSpan now)
    {
        Dictionary<ClientPath, string?> before = _obstacles;
        _obstacles = traffic.Addresses.Where(address => address.Value is { Failed.Answered: > 0, HasFailed: true })
            .Select(address => (address.Key, Obstacle: FindObstacle(address.Key, address.Value))).Where(a => a.Obstacle is not null)
            .ToDictionary();
        HashSet<ClientPath> repaired = [.. before.Keys.Except(_obstacles.Keys)];
        foreach (ClientPath path in traffic.Nodes.Keys.Where(path => repaired.Contains(path.ToAllNodes)))
            traffic.ForgetFailures(path, now);
        return _obstacles.Select(address => DescribeUnsent(address.Key, address.Value!));
    }

    /// <summary>UDP clients never confirm an answer, so only the kernel can tell that none leaves. Called once in each round.</summary>
    public IEnumerable<Finding> FindUnsentDatagrams(IReadOnlyDictionary<ClientPath, PathTraffic> addresses)
    {
        _unsent = addresses.Where(address => address.Value.IsUdp).ToDictionary(address => address.Key, address =>
        {
            (long Answered, int Rounds, string? Obstacle) before = _unsent.GetValueOrDefault(address.Key);
            if (before.Answered == address.Value.Total.Answered)
                return before;
            string? obstacle = FindObstacle(address.Key, address.Value);
            return (address.Value.Total.Answered, obstacle is null ? 0 : before.Rounds + 1, obstacle);
        });
        return _unsent.Where(address => address.Value.Rounds >= UnsentRoundsMin).Select(a => DescribeUnsent(a.Key, a.Value.Obstacle!));
    }

    /// <summary>Whether the check shows that the service answers questions. Many UDP services only receive.</summary>
    private static bool IsAsked(ServiceDefinition service) => service.EffectiveCheck is { Port: 0 } and
        ({ Type: CheckType.Dns } or { Type: CheckType.Udp, Expect.Length: > 0 } or { Type: CheckType.Udp, Steps.Length: > 1 });

    public static Finding DescribeUnsent(ClientPath address, string obstacle) => address.Describe(
        FindingCode.NoRouteToClient,
        $"the answers of nodes cannot be sent: {obstacle}; give this replica a working route to the clients");

    private string? FindObstacle(ClientPath address, PathTraffic traffic) =>
        traffic.Client is { } client ? observer.FindReturnObstacle(address.Address, client) : null;

    private static Finding DescribeAnswered(ClientPath address) => address.Describe(
        FindingCode.ClientSilent,
        "the nodes answer, but clients complete no handshake; check the route to the clients, and look for a firewall or gateway that "
        + "drops packets from the service address or sees only one direction");

    private string SilenceAdvice(ServiceDefinition service)
    {
        if (!hasSourceNat)
            return "with source_nat = \"off\", its route to the clients must lead through this replica, and its firewall must admit them";
        return service.Protocol == Protocol.Udp
            ? "its firewall and server must admit this replica's source addresses, and answers must come from the node's address"
            : "its firewall must admit this replica's source addresses and ports, and answers must arrive at the private interface";
    }
}
