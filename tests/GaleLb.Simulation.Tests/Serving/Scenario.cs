using System.Collections.Immutable;
using System.Text.Json;

namespace GaleLb.Simulation.Tests.Serving;

/// <summary>A working cluster, and the faults that come over it.</summary>
/// <param name="Holder">The replica that has the service addresses at first. It does not matter with BGP.</param>
/// <param name="Last">The failed links that stay.</param>
internal sealed record Scenario(Layout Layout, int Leader, int Holder, FailedLinks Last)
{
    /// <summary>The seconds for which a drawn set lasts: from less than any reaction to more than each back-off of probes.</summary>
    private static readonly int[] Durations = [2, 7, 12, 25, 80];

    /// <summary>The sets of failed links before the last one, and how long each lasts.</summary>
    public ImmutableArray<(FailedLinks Links, int Seconds)> Before { get; init; } = [];

    /// <summary>Whether no client tries from the last fault until the promised time is over, so that only probes show the faults.</summary>
    public bool IsQuiet { get; init; }

    public Clients Clients { get; init; }

    /// <summary>Determines the moments of all periodic work, and of the first fault.</summary>
    public ulong Seed { get; init; } = 1;

    /// <summary>Each combination of failed private links of three replicas, and each of failed public links and sessions.</summary>
    public static IEnumerable<Scenario> EveryCombination => Layout.OfThree.SelectMany(CombinationsOf)
        .Select((scenario, index) => scenario with { Seed = (ulong)index + 1 });

    /// <summary>Each half-working link at the holder, at a standby, at two and at all replicas, for each place of the clients.</summary>
    public static IEnumerable<Scenario> HalfWorking =>
        (from layout in Layout.OfThree
         where layout is { HasWitness: false, HasStaticNodes: true }
         from clients in Enum.GetValues<Clients>()
         where !layout.IsRouted || clients == Clients.Routed
         from fault in FailedLinks.HalfWorking
         from replicas in (string[])["1", "2", "12", "123"]
         select new Scenario(layout, Leader: 1, Holder: 1, new FailedLinks([.. replicas.Select(replica => $"{replica}{fault}")]))
         {
             Clients = clients,
             // A link counts as sound after so long.
             Before = [(FailedLinks.None, 25)],
         }).Select((scenario, index) => scenario with { Seed = (ulong)index + 1 });

    /// <summary>
    /// Draws three or five replicas, and up to four sets in a row of failed links of all kinds, also in one direction.
    /// The links of the last set may flap.
    /// </summary>
    public static Scenario Draw(ulong seed)
    {
        Random random = World.RandomOf(seed);
        Layout[] layouts = [.. Layout.OfThree];
        Layout layout = layouts[random.Next(layouts.Length)] with { Replicas = random.Next(2) == 0 ? 3 : 5 };
        int balancers = layout.Balancers.Count();
        Scenario drawn = new(layout, random.Next(balancers) + 1, random.Next(balancers) + 1, DrawLinks(layout, random))
        {
            Before = [.. Enumerable.Range(0, random.Next(4)).Select(_ => (DrawLinks(layout, random), random.GetItems(Durations, 1)[0]))],
            IsQuiet = random.Next(4) == 0,
            Seed = seed,
        };
        int flaps = random.Next(4) == 0 ? random.Next(3) + 1 : 0;
        return Enumerable.Range(0, flaps).Aggregate(drawn, (one, _) => one.AfterFlap(random.GetItems(Durations, 1)[0], random.Next(3) + 1));
    }

    /// <summary>Lets the last links fail once before. They then work so briefly that clients may notice it, but no probe.</summary>
    public Scenario AfterFlap(int failedSeconds, int workingSeconds) =>
        this with { Before = [.. Before, (Last, failedSeconds), (FailedLinks.None, workingSeconds)] };

    public override string ToString()
    {
        string holder = Layout.IsRouted ? "" : $"/holder{Holder}", quiet = IsQuiet ? "/quiet" : "";
        string before = string.Concat(Before.Select(set => $"/{set.Links} for {set.Seconds} s"));
        return $"{Layout}/leader{Leader}{holder}/{JsonNamingPolicy.KebabCaseLower.ConvertName($"{Clients}")}{quiet}{before}/{Last}";
    }

    /// <summary>Leaves out the leaders and holders that differ only in their numbers.</summary>
    private static IEnumerable<Scenario> CombinationsOf(Layout layout)
    {
        (int Leader, int Holder)[] starts =
            [(1, 1), .. layout.IsRouted ? [] : new[] { (1, 2) }, .. layout.HasWitness ? new[] { (3, 1) } : []];
        IEnumerable<FailedLinks> sets =
        [
            .. FailedLinks.AllOf([.. layout.PairLinks, .. layout.NodeLinks]),
            .. layout.HasStaticNodes ? [] : FailedLinks.AllOf([.. layout.PublicLinks]).Skip(1).Where(HasOneFaultPerReplica),
        ];
        return starts.SelectMany(_ => sets, (start, links) => new Scenario(layout, start.Leader, start.Holder, links));

        // A session fails with its link.
        bool HasOneFaultPerReplica(FailedLinks links) => links.ToString().Split('+').CountBy(name => name[0]).All(same => same.Value == 1);
    }

    private static FailedLinks DrawLinks(Layout layout, Random random)
    {
        int percent = random.GetItems([15, 30, 50], 1)[0];
        IEnumerable<string> pairs = layout.PairLinks.Where(_ => random.Next(100) < percent).Select(link => random.Next(6) switch
        {
            0 => $"{link[0]}>{link[1]}",
            1 => $"{link[1]}>{link[0]}",
            _ => link,
        });
        IEnumerable<string> nodes = layout.NodeLinks.Where(_ => random.Next(100) < percent + 15);
        return new FailedLinks([.. pairs, .. nodes, .. layout.PublicLinks.Where(_ => random.Next(200) < percent)]);
    }
}
