using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State.Blocks;
using GaleLb.State.Keys;
using GaleLb.State.Nodes;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Reads the keys of services, checks and nodes from requests.</summary>
internal static class KeyRequests
{
    /// <summary>Returns a definition with the fields that a request gives.</summary>
    /// <param name="stored">The present definition, whose networks a request may repeat; null if there is none.</param>
    /// <param name="path">Precedes the names of fields in messages.</param>
    public static TOwner Read<[DynamicallyAccessedMembers(KeyFieldAttribute.Members)] TFields, TOwner>(
        TFields body, KeyTable<TOwner> table, TOwner owner, TOwner? stored = null, string path = "")
        where TOwner : class
    {
        foreach (Key<TOwner> key in table.Keys)
        {
            if (KeyField<TFields>.Has(key.Name) && KeyField<TFields>.Get(body, key.Name) is { } given)
                owner = key.With(owner, Convert(key, given, key.ValueIn(stored ?? table.Blank), path + key.Name));
        }

        return owner;
    }

    public static T Choice<T>(string text, string field, (string Name, T Value)[] choices) =>
        Array.Find(choices, choice => choice.Name.Equals(text, StringComparison.OrdinalIgnoreCase)) is { Name: not null } chosen
            ? chosen.Value
            : throw Problem.Invalid(field, $"{string.Join(" or ", choices.Select(choice => choice.Name))} expected, not \"{text}\"");

    private static object? Convert<TOwner>(Key<TOwner> key, object given, object? stored, string field) => (key.Kind, given) switch
    {
        (FlagKind or OptionalFlagKind or TextKind, _) => given,
        (NumberKind kind, int number) => Number(kind, number, key.WhenOmitted, field),
        (DurationKind, string text) when text == key.ResetWord => key.Default,
        (DurationKind kind, string text) => Duration(kind, text, key.ResetWord, field),
        (ChoiceKind kind, string word) => Choice(word, field, [.. kind.Choices.Select(choice => (choice.Word, choice.Value))]),
        (KeyKind<StatusRange>, string text) => Status(text, field),
        (ListKind<string>, IReadOnlyList<string> texts) => texts.ToImmutableArray(),
        (ListKind<IPAddress>, IReadOnlyList<string> texts) => texts.Select(text => Address(text, field)).ToImmutableArray(),
        (ListKind<ClientPrefix>, IReadOnlyList<string> texts) =>
            texts.Select(text => RequestValues.ReadRange(text, field, (ImmutableArray<ClientPrefix>)stored!)).ToImmutableArray(),
        (_, IReadOnlyList<ListedNodeFields> nodes) => nodes.Select(Node).ToImmutableArray(),
        (_, IReadOnlyList<CheckStepFields> steps) => steps.Select(Step).ToImmutableArray(),
        (_, IReadOnlyDictionary<string, string> headers) => headers.Select(h => new CheckHeader(h.Key, h.Value)).ToImmutableArray(),
        (TableKind<ServiceCheck> kind, CheckFields check) => WithAllTexts(Nested(check, kind.Table, stored, field), field),
        (TableKind<ClientLimits> kind, ClientLimitsFields limits) => Nested(limits, kind.Table, stored, field),
        _ => throw new NotSupportedException($"Requests have no spelling for {field}."),
    };

    /// <summary>A script may read a service without a token, and send it back with one.</summary>
    private static ServiceCheck? WithAllTexts(ServiceCheck? check, string field) =>
        CheckTextFilter.SentBy(check).Contains(CheckTextFilter.Hidden)
            ? throw Problem.Invalid(field, $"\"{CheckTextFilter.Hidden}\" stands for a hidden text; read the service with a token")
            : check;

    /// <returns>Null if all fields have their defaults, which is the same as none.</returns>
    private static TOwner? Nested<[DynamicallyAccessedMembers(KeyFieldAttribute.Members)] TFields, TOwner>(
        TFields body, KeyTable<TOwner> table, object? stored, string field)
        where TOwner : class
    {
        TOwner read = Read(body, table, table.Blank, (TOwner?)stored, $"{field}.");
        return table.AreSame(read, table.Blank) ? null : read;
    }

    private static long Number(NumberKind kind, int number, string? whenOmitted, string field)
    {
        if (kind.FindFault(number) is not { } fault)
            return number;
        if (whenOmitted is not (null or "none"))
            fault = $"{kind.Min} to {kind.Max}, or nothing for {whenOmitted}, expected; not {number}";
        throw Problem.Invalid(field, fault);
    }

    private static long Duration(DurationKind kind, string text, string? resetWord, string field)
    {
        if (kind.AllowsForever && text == DurationKind.ForeverWord)
            return DurationKind.Forever;
        if (kind.MinMs > 0)
            return RequestValues.ReadDuration(text, field)!.Value;
        if (DurationText.TryParse(text, out TimeSpan duration))
            return (long)duration.TotalMilliseconds;
        string forever = kind.AllowsForever ? $", \"{DurationKind.ForeverWord}\"" : "";
        string reset = resetWord is null ? "" : $" or \"{resetWord}\"";
        throw Problem.Invalid(field, $"{DurationText.Expected}{forever}{reset} expected; not \"{text}\"");
    }

    private static StatusRange Status(string text, string field) => StatusRange.TryParse(text, out StatusRange range)
        ? range
        : throw Problem.Invalid(field, $"{StatusRange.Expected}, expected, not \"{text}\"");

    private static IPAddress Address(string text, string field) =>
        RequestValues.ReadAddress(text) ?? throw Problem.Invalid(field, $"IP addresses such as \"203.0.113.10\" expected, not \"{text}\"");

    private static ListedNode Node(ListedNodeFields node) => node switch
    {
        { Name: null } => throw Problem.Invalid("nodes", "a name expected in each item"),
        { Weight: < 0 or > NodeDescription.WeightMax } =>
            throw Problem.Invalid("nodes", $"a weight is from 0 to {NodeDescription.WeightMax}; '{node.Name}' has {node.Weight}"),
        _ => new ListedNode(node.Name, (ushort?)node.Weight),
    };

    private static CheckStep Step(CheckStepFields step, int index)
    {
        (CheckStepKind Kind, string? Text)[] fields =
        [
            (CheckStepKind.Send, step.Send), (CheckStepKind.Expect, step.Expect), (CheckStepKind.SendHex, step.SendHex),
            (CheckStepKind.ExpectHex, step.ExpectHex),
        ];
        return Array.FindAll(fields, field => field.Text is not null) is [var only]
            ? new CheckStep(only.Kind, only.Text!)
            : throw Problem.Invalid("check.steps", $"step {index + 1}: exactly one of {string.Join(", ", CheckStep.Keys)} expected");
    }
}
