using System.Collections.Immutable;
using System.Net;
using GaleLb.Decisions.Health;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.State.Tests.Health;

/// <summary>What the check of a service finds.</summary>
internal enum Finding
{
    Passes,
    Refused,
    WrongAnswer,
    NoAnswer,
    AsksForDrain,

    /// <summary>The last check got no answer, but fewer than <c>fall</c> have failed.</summary>
    FirstSilence,

    /// <summary>The replica has no result for the last change of the service yet.</summary>
    Nothing,
}

/// <summary>Defined nodes n1, n2, … and the replicas that check them, in a <see cref="HealthSimulation"/>.</summary>
internal sealed class CheckedNodes
{
    /// <summary>Starts when all nodes are routable.</summary>
    public CheckedNodes(uint version, int nodes, params ServiceDefinition[] services)
    {
        Simulation = new HealthSimulation(version, health: null, Cluster.Web);
        foreach (ServiceDefinition service in services)
            Simulation.Apply(new ReplaceService(service)).IsOk.Should().BeTrue();
        Simulation.Check.Quorum = 2;
        for (int i = 1; i <= nodes; i++)
            Simulation.Apply(new DefineNode(new($"n{i}", IPAddress.Parse($"10.0.0.{i}"), 0, 100, []))).IsOk.Should().BeTrue();
        Run(6);
    }

    public HealthSimulation Simulation { get; }

    /// <summary>The replicas that run. One whose name begins with "witness" forwards nothing.</summary>
    public string[] Replicas { get; set; } = ["lb-1", "lb-2", "lb-3"];

    /// <summary>What a replica finds on a node for a service.</summary>
    public Func<string, string, string, Finding> Finds { get; set; } = (_, _, _) => Finding.Passes;

    /// <summary>What a replica finds for "web" at the second address of a node.</summary>
    public Func<string, string, Finding> FindsAtSecond { get; set; } = (_, _) => Finding.Passes;

    /// <summary>Begins the detail of each result.</summary>
    public string Verb { get; set; } = "seen";

    /// <summary>What all replicas find on the database of a node.</summary>
    public Func<string, ImmutableArray<LoginResult>> Logins { get; set; } = _ => [];

    /// <summary>Changes the result of a replica before the leader gets it.</summary>
    public Func<string, Heartbeat, Heartbeat> Change { get; set; } = (_, result) => result;

    private IEnumerable<NodeRecord> Defined => Simulation.State.Nodes.Values.Where(node => node.IsStatic);

    public void Run(double seconds)
    {
        for (int step = 0; step < seconds * 10; step++)
        {
            foreach (NodeRecord node in Defined)
            {
                foreach (string replica in Replicas)
                    Simulation.Check.Observe(Change(replica, Result(replica, node)), Simulation.Now, via: replica);
            }

            Simulation.Run(0.1);
        }
    }

    public Heartbeat Result(string replica, NodeRecord node)
    {
        ImmutableArray<string> failing = [.. Simulation.State.Services.Keys.Where(s => Fails(Finds(replica, node.Name, s)))];
        Finding atSecond = FindsAtSecond(replica, node.Name);
        return new Heartbeat(node.Name, node.Definition!.Describe(node.Instance), ServingStatus.Serving, failing, $"{Verb} by {replica}")
        {
            IsCheck = true,
            Draining = [.. failing.Where(s => Finds(replica, node.Name, s) == Finding.AsksForDrain)],
            MayBeOtherRole = failing.IsEmpty ? null : failing.Any(s => Finds(replica, node.Name, s) == Finding.WrongAnswer),
            HasWrongAnswer = failing.IsEmpty ? null : failing.Any(s => Finds(replica, node.Name, s) == Finding.WrongAnswer),
            Logins = Logins(node.Name),
            Second = node.SecondPlace is { } second ? new(second.Address, Fails(atSecond) ? ["web"] : []) : null,
            SecondSilent = IsSilent(atSecond) ? ["web"] : [],
            ChecksIndex = Simulation.State.Services.Values.Where(s => Finds(replica, node.Name, s.Name) == Finding.Nothing)
                .Select(s => s.CheckChange.Value - 1).Append(Simulation.State.FindChecksIndex().Value).Min(),
            ForwardsNothing = replica.StartsWith("witness", StringComparison.Ordinal),
            Silent = [.. Simulation.State.Services.Keys.Where(s => IsSilent(Finds(replica, node.Name, s)))],
            Unreached = [.. failing.Where(s => Defined.All(other => IsSilent(Finds(replica, other.Name, s))))],
        };
    }

    private static bool Fails(Finding found) => found is Finding.Refused or Finding.WrongAnswer or Finding.NoAnswer or Finding.AsksForDrain;

    private static bool IsSilent(Finding found) => found is Finding.NoAnswer or Finding.FirstSilence;
}
