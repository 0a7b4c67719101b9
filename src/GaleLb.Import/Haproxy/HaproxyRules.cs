using System.Net;
using GaleLb.State.Blocks;
using GaleLb.State.Services;

namespace GaleLb.Import.Haproxy;

/// <summary>Reads the rules of a proxy that GaleLB can follow: by the address that a client connects to, and by the client's own.</summary>
internal sealed class HaproxyRules(HaproxySection proxy, HaproxyServers sections, ImportedSetup setup)
{
    private const int RulesMax = 1_000;

    private readonly ILookup<string, string[]> _acls = proxy.All.Where(line => line.Words is ["acl", _, _, ..])
        .ToLookup(line => line.Words[1], line => line.Words[2..], StringComparer.Ordinal);

    private readonly HaproxyLine[] _choices = Limited(proxy, "use_backend");
    private readonly HaproxyLine[] _requests = Limited(proxy, "tcp-request");

    /// <summary>Whether <see cref="FindBackend"/> has reported a rule.</summary>
    public bool HasLostChoice { get; private set; }

    /// <summary>The ports at which a <c>use_backend</c> begins or ceases to hold, in ascending order.</summary>
    private int[] Borders => field ??= FindBorders();

    private int[] FindBorders()
    {
        HashSet<string[]> tests = [];
        foreach (Term[]? alternative in _choices.SelectMany(choice => Alternatives(choice.Words[2..])))
        {
            if (alternative is not null)
                tests.UnionWith(alternative.SelectMany(term => term.Tests));
        }

        SortedSet<int> borders = [];
        foreach ((int first, int last) in tests.SelectMany(test => Ports(test) ?? []))
        {
            borders.Add(first);
            borders.Add(last + 1);
        }

        return [.. borders];
    }

    /// <summary>Splits a range of ports into parts for which the same rules hold.</summary>
    public IEnumerable<HaproxyBind> Split(HaproxyBind bind)
    {
        ushort first = bind.First;
        foreach (int border in Borders.Where(border => border > bind.First && border <= bind.Last))
        {
            yield return bind with { First = first, Last = (ushort)(border - 1) };
            first = (ushort)border;
        }

        yield return bind with { First = first };
    }

    /// <summary>Returns the first <c>use_backend</c> that holds for all clients of a bind; null if there is none.</summary>
    public HaproxyLine? FindBackend(HaproxyBind bind)
    {
        foreach (HaproxyLine choice in _choices)
        {
            bool? holds = (choice.Words is [_, _, "unless", ..]) ^ Alternatives(choice.Words[2..]).Aggregate(
                (bool?)false, (any, terms) => any | terms?.Aggregate((bool?)true, (all, term) => all & Holds(term, bind)));
            if (holds == true && !choice.Words[1].Contains('%', StringComparison.Ordinal))
                return choice;
            if (holds != false)
            {
                HasLostChoice = true;
                setup.Block(choice.At, $"use_backend {choice.Words[1]}: GaleLB chooses only by the address and port of a bind, so these "
                    + "clients miss this backend; give it a bind of its own");
            }
        }

        return null;
    }

    /// <summary>Returns the service with the networks that may use it, and with the limits of a client.</summary>
    public ServiceDefinition Restrict(ServiceDefinition service)
    {
        // Each stage has rules of its own, and a client must pass all stages.
        foreach (IGrouping<string, HaproxyLine> stage in _requests.Where(rule => rule.Words.Length > 2).GroupBy(rule => rule.Words[1]))
        {
            List<ClientPrefix> accepted = [];
            bool isKnown = true;
            foreach (HaproxyLine rule in stage.Where(rule => rule.Words[1] != "inspect-delay"))
            {
                Term[]? terms = Terms(rule.Words[3..]);
                if (rule.Words[2] == "accept")
                {
                    ClientPrefix[]? networks = Accepted(rule);
                    accepted.AddRange(networks ?? []);
                    isKnown &= networks is not null;
                }
                else if (rule.Words[2] is "reject" or "silent-drop")
                {
                    service = (isKnown && terms is not null ? Reject(service, terms, accepted, rule) : null) ?? Unknown(service, rule);
                }
                else if (rule.Words[2].Split('(')[0] is not ("capture" or "set-log-level" or "set-var" or ['t', 'r', 'a', 'c', 'k', ..]))
                {
                    setup.Block(rule.At, $"tcp-request {rule.Words[2]}: GaleLB runs no such rule, so connections go on without it");
                }
            }
        }

        return service;
    }

    private static HaproxyLine[] Limited(HaproxySection proxy, string keyword) =>
        proxy.All.Where(line => line.Words.Length > 1 && line.Words[0] == keyword).ToArray() is { Length: <= RulesMax } lines
            ? lines : throw new ImportException($"{proxy.At}: expected at most {RulesMax} lines with {keyword}");

    private ServiceDefinition Unknown(ServiceDefinition service, HaproxyLine rule)
    {
        setup.Block(rule.At, "tcp-request: GaleLB cannot express this rule, so the clients that it rejects are admitted; see allow and "
            + "client_limits in [[services]], and galectl block");
        return service;
    }

    /// <summary>Returns null if the service cannot reject the same clients.</summary>
    private ServiceDefinition? Reject(ServiceDefinition service, Term[] terms, List<ClientPrefix> accepted, HaproxyLine rule)
    {
        ClientPrefix[]?[] exempt = [.. terms.Where(term => term.IsNot).Select(Networks)];
        if (exempt.Contains(null))
            return null;
        ClientPrefix[] admitted = [.. accepted.Concat(exempt.SelectMany(networks => networks!)).Distinct()];
        Term[] others = Array.FindAll(terms, term => !term.IsNot);
        if (others.Length == 0)
            return admitted.Length > 0 && service.Allow.IsEmpty ? service with { Allow = [.. admitted] } : null;
        if (others is not [{ Tests: [[string counter, "gt" or "ge", string number] test] }] || ImportText.Number(number) is not int limit)
            return null;
        if (FindTracking(counter) is not { } track || Untracked(track) is not { } untracked)
            return null;
        admitted = [.. admitted.Union(untracked)];
        string[]? stored = sections.FindTable(TableOf(track))?.Words.SelectMany(word => word.Split(',')).ToArray();
        // A counter includes the connection that the rule is about only if tracking has begun. Before that, only src_* has a value.
        bool isCounted = Turn(track).CompareTo(Turn(rule)) < 0;
        bool isTracked = isCounted || counter.StartsWith("src_", StringComparison.Ordinal);
        limit += (isCounted ? 0 : 1) - (test[1] == "ge" ? 1 : 0);
        ClientLimits limits = (service.ClientLimits ?? new(0, 0)) with { Except = [.. admitted] };
        counter = counter.Split('(')[0];
        bool exceptionsDiffer = service.ClientLimits is { } former && !former.Except.ToHashSet().SetEquals(admitted);
        if (!isTracked || limit < 1 || exceptionsDiffer)
            return null;
        if (counter.EndsWith("_conn_cur", StringComparison.Ordinal) && stored?.Contains("conn_cur") != false)
            return service with { ClientLimits = limits with { Connections = Stricter(limits.Connections, (uint)limit) } };
        if (!counter.EndsWith("_conn_rate", StringComparison.Ordinal) || Period(stored) is not { TotalSeconds: > 0 and double seconds })
            return null;
        uint perSecond = Stricter(limits.PerSecond, (uint)Math.Min(Math.Ceiling(limit / seconds), ClientLimits.LimitMax));
        setup.Note(
            rule.At, $"GaleLB counts in each second, and admits {perSecond} connections; a client that opens more must repeat them");
        return service with { ClientLimits = limits with { PerSecond = perSecond } };
    }

    /// <summary>Returns the rule that feeds a counter such as sc0_conn_cur; null unless it is the only one and counts clients.</summary>
    private HaproxyLine? FindTracking(string counter)
    {
        string[] parts = counter.Split(['(', ',', ')'], StringSplitOptions.RemoveEmptyEntries);
        (string? slot, string? table) = counter.Split('_')[0] switch
        {
            "src" => (null, parts.ElementAtOrDefault(1) ?? proxy.Name),
            "sc" => ($"track-sc{parts.ElementAtOrDefault(1)}", parts.ElementAtOrDefault(2)),
            string other => ($"track-{other}", parts.ElementAtOrDefault(1)),
        };
        HaproxyLine[] tracks = [.. _requests.Where(line => line.Words is [_, _, ['t', 'r', 'a', 'c', 'k', ..], _, ..])
            .Where(line => slot is null ? TableOf(line) == table : line.Words[2] == slot)];
        return tracks is [{ Words: [_, _, _, "src", ..] } track] && (table is null || table == TableOf(track)) ? track : null;
    }

    private string TableOf(HaproxyLine track) => track.Words is [_, _, _, _, "table", string name, ..] ? name : proxy.Name;

    /// <summary>Returns the networks that a rule's condition or an earlier accept keeps from being tracked; null for others.</summary>
    private ClientPrefix[]? Untracked(HaproxyLine track)
    {
        if (Terms(track.Words is [_, _, _, _, "table", _, .. var condition] ? condition : track.Words[4..]) is not { } terms)
            return null;
        IEnumerable<HaproxyLine> earlierAccepts = _requests.TakeWhile(rule => rule != track)
            .Where(rule => rule.Words is [_, _, "accept", ..]).Where(rule => rule.Words[1] == track.Words[1]);
        ClientPrefix[]?[] networks =
        [
            .. terms.Select(term => term.IsNot ? Networks(term) : null),
            .. earlierAccepts.Select(Accepted),
        ];
        return networks.Contains(null) ? null : [.. networks.SelectMany(list => list!)];
    }

    private ClientPrefix[]? Accepted(HaproxyLine rule) => Terms(rule.Words[3..]) is [{ IsNot: false } only] ? Networks(only) : null;

    /// <summary>Returns the lower limit, because a client must pass all rules. A former limit of 0 stands for none.</summary>
    private static uint Stricter(uint former, uint limit) => former == 0 ? limit : Math.Min(former, limit);

    /// <summary>When HAProxy runs a rule: by its stage, and then by its line.</summary>
    private (int Stage, int Line) Turn(HaproxyLine rule) =>
        (rule.Words[1] switch { "connection" => 0, "session" => 1, _ => 2 }, Array.IndexOf(_requests, rule));

    private static TimeSpan? Period(string[]? stored) =>
        ImportText.Time(stored?.Select(word => word.Split('(', ')')).FirstOrDefault(parts => parts is ["conn_rate", _, _])?[1], "ms");

    /// <summary>Returns the terms of each part of a condition between <c>or</c>. The caller applies <c>unless</c>.</summary>
    private IEnumerable<Term[]?> Alternatives(string[] words)
    {
        if (words is not ["if" or "unless", ..])
            return [Terms(words)];
        int[] ends = [.. words.Index().Where(word => word.Item is "or" or "OR" or "||").Select(word => word.Index), words.Length];
        return ends.Prepend(0).Zip(ends, (start, end) => Terms(["if", .. words[(start + 1)..end]]));
    }

    /// <summary>Returns the terms that must all hold; none without a condition, and null if it has another form.</summary>
    private Term[]? Terms(string[] words)
    {
        List<Term> terms = [];
        bool isNot = false;
        for (int i = 1; i < words.Length; i++)
        {
            string name = words[i].TrimStart('!');
            isNot ^= (words[i].Length - name.Length) % 2 == 1;
            if (name.Length == 0)
                continue;
            int end = name == "{" ? Array.IndexOf(words, "}", i) : i;
            if (end < 0 || (name != "{" && !_acls.Contains(name)))
                return null;
            terms.Add(new(isNot, name == "{" ? [words[(i + 1)..end]] : [.. _acls[name]]));
            (i, isNot) = (end, false);
        }

        return words switch
        {
            [] or ["if", _, ..] => [.. terms],
            ["unless", ..] when terms is [var only] => [only with { IsNot = !only.IsNot }],
            _ => null,
        };
    }

    /// <summary>Whether a term holds for the clients of a bind; null if that depends on more.</summary>
    private static bool? Holds(Term term, HaproxyBind bind) =>
        term.IsNot ^ term.Tests.Aggregate((bool?)false, (any, test) => any | test switch
        {
            ["dst", _, ..] when bind.Address is { } own && test[1..].All(network => ImportText.Network(network) is not null) =>
                test[1..].Select(ImportText.Network).Any(network => new IPNetwork(network!.Address, network.Length).Contains(own)),
            _ => Ports(test)?.Exists(ports => ports.First <= bind.First && bind.Last <= ports.Last),
        });

    /// <summary>Returns the ranges of a test such as <c>dst_port 80 90:99</c> or <c>dst_port ge 1024</c>; null for other tests.</summary>
    private static List<(int First, int Last)>? Ports(string[] test)
    {
        if (test is not ["dst_port", _, ..])
            return null;
        List<(int First, int Last)> ranges = [];
        string comparison = "eq";
        foreach (string word in test is [_, "-m", "int", .. var values] ? values : test[1..])
        {
            if (word is "eq" or "ge" or "gt" or "le" or "lt")
            {
                comparison = word;
                continue;
            }

            if (!ImportText.TryPorts(word.Replace(':', '-'), out ushort first, out ushort last))
                return null;
            ranges.Add(comparison switch
            {
                "ge" => (first, ushort.MaxValue),
                "gt" => (first + 1, ushort.MaxValue),
                "le" => (0, last),
                "lt" => (0, last - 1),
                _ => (first, last),
            });
        }

        return ranges;
    }

    /// <summary>Returns the networks of a term that tests nothing but the client's address; null for other terms.</summary>
    private static ClientPrefix[]? Networks(Term term)
    {
        ClientPrefix?[] networks =
            [.. term.Tests.SelectMany(test => test is ["src", _, ..] ? test[1..].Select(ImportText.Network) : [null])];
        return networks.Contains(null) ? null : [.. networks.OfType<ClientPrefix>()];
    }

    /// <param name="Tests">The term holds if one of them does.</param>
    private sealed record Term(bool IsNot, string[][] Tests);
}
