using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.State.Nodes;

/// <summary>
/// Excludes a node from its rings until <paramref name="Until"/>. The entry refers to the node by name, so that it survives the removal of
/// the node's record. <paramref name="Ordered"/> is true for a ban by an operator, and false after too many failures.
/// </summary>
public sealed record BlacklistEntry(
    string Node, LogTime Since, LogTime Until, bool Ordered, StateText Text, LogIndex LastChange)
{
    public string Reason => Text.ToString();
}
