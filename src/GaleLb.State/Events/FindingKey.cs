using GaleLb.State.Texts;

namespace GaleLb.State.Events;

/// <summary>Identifies a finding. Parts that do not apply are empty.</summary>
public sealed record FindingKey(string Code, string Service, string Node, string Subject, string Replica)
{
    /// <summary>Returns the finding that an event begins or ends; null for other events.</summary>
    public static FindingKey? Of(StateEvent recorded)
    {
        // The whole history is searched for each finding, and the kind costs no further access to memory.
        bool isOfFinding = recorded.Kind is EventKind.FindingRaised or EventKind.FindingEnded;
        return isOfFinding && recorded.Text.Values is [{ Code: TextCode.Finding } key, ..] ? Of(key) : null;
    }

    public override string ToString() =>
        Code + Part("service ", Service) + Part("node ", Node) + Part("", Subject) + Part("replica ", Replica);

    internal static FindingKey? Of(StateText text) => text.Values is [var code, var service, var node, var subject, var replica]
        ? new FindingKey($"{code}", $"{service}", $"{node}", $"{subject}", $"{replica}")
        : null;

    internal StateText ToText() => new(TextCode.Finding, Code, Service, Node, Subject, Replica);

    private static string Part(string label, string value) => value.Length == 0 ? "" : $", {label}{value}";
}
