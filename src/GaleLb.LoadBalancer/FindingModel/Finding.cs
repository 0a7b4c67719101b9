using System.Collections.Immutable;

namespace GaleLb.LoadBalancer.FindingModel;

/// <summary>Something that is wrong, or worth knowing. Code, service, node and subject identify it.</summary>
/// <param name="Code">One of <see cref="FindingCode"/>.</param>
/// <param name="Message">What was seen, its present cause, and the remedy unless the kind has one.</param>
internal sealed record Finding(string Code, string Message)
{
    public FindingKind Kind => FindingCode.KindOf(Code);

    public Severity Severity { get; init; } = FindingCode.KindOf(Code).Severity;

    /// <inheritdoc cref="FindingKind.After"/>
    public TimeSpan After { get; init; } = FindingCode.KindOf(Code).After;

    /// <summary>
    /// Whether clients fail, or would fail, although the checks pass. Only these are in the fields named findings outside of health, and in
    /// galelb_findings.
    /// </summary>
    public bool IsBeyondChecks { get; init; } = FindingCode.KindOf(Code).IsBeyondChecks;

    /// <summary>Empty if the finding is not about one service.</summary>
    public string Service { get; init; } = "";

    /// <summary>Empty if the finding is not about one node.</summary>
    public string Node { get; init; } = "";

    /// <summary>What else the finding is about, such as an address or a file; empty for none.</summary>
    public string Subject { get; init; } = "";

    /// <summary>All services or addresses of a finding whose message names only the first ones. They do not identify it.</summary>
    public ImmutableArray<string> Subjects { get; init; } = [];

    /// <summary>Whether it holds for the whole cluster, whichever replicas report it.</summary>
    public bool IsOfCluster { get; init; } = FindingCode.KindOf(Code).Scope != FindingScope.Replica;

    /// <summary>Whether only a probe shows it. It does not apply while any replica refutes the probe.</summary>
    public bool IsOfProbe { get; init; }

    /// <summary>Returns a finding for each message that is not null.</summary>
    public static IEnumerable<Finding> Each(string code, params IEnumerable<string?> messages) =>
        messages.OfType<string>().Select(message => new Finding(code, message));

    /// <summary>Lists the first names, and counts the others.</summary>
    public static string Some(IEnumerable<string> names, int most = 3)
    {
        string[] all = [.. names];
        return string.Join(", ", all.Take(most)) + (all.Length > most ? $" and {all.Length - most} more" : "");
    }
}
