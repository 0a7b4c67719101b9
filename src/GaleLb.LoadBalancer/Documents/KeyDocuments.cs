using System.Collections;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using GaleLb.Api;
using GaleLb.Configuration.Writing;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Documents;

/// <summary>Writes the keys of services, checks and nodes into answers.</summary>
internal static class KeyDocuments
{
    /// <summary>Fills the fields that a document has for these keys, and returns it.</summary>
    public static TFields With<[DynamicallyAccessedMembers(KeyFieldAttribute.Members)] TFields, TOwner>(
        this TFields document, IEnumerable<Key<TOwner>> keys, TOwner owner)
    {
        foreach (Key<TOwner> key in keys)
        {
            bool hasValue = key.WhenOmitted is null || key.IsSetIn(owner);
            if (hasValue && KeyField<TFields>.Has(key.Name))
                KeyField<TFields>.Set(document, key.Name, Convert(key.Kind, key.ValueIn(owner)));
        }

        return document;
    }

    /// <summary>Returns null if all keys of the policy have their defaults. failback shows what applies.</summary>
    public static ServicePolicyDocument? PolicyOf(ServiceDefinition service, uint stateVersion)
    {
        bool failsBack = service.FailsBackIn(stateVersion);
        return !failsBack || ServiceKeys.All.Keys.Any(key => KeyField<ServicePolicyDocument>.Has(key.Name) && key.IsSetIn(service))
            ? new ServicePolicyDocument().With(ServiceKeys.All.Keys, service with { Failback = failsBack })
            : null;
    }

    private static object Convert(KeyKind kind, object? value) => value switch
    {
        bool or string => value,
        long ms when kind is DurationKind => KeyValues.Duration(ms),
        long number when kind is ChoiceKind choice => choice.Format(number),
        long number => (int)number,
        ServiceCheck check => new CheckFields().With(CheckKeys.All.Keys.Where(key => IsShown(key, check)), check),
        ClientLimits limits => new ClientLimitsFields().With(ClientLimitKeys.All.Keys, limits),
        ImmutableArray<ListedNode> nodes => nodes.Select(node => new ListedNodeFields(node.Name, node.Weight)).ToList(),
        ImmutableArray<CheckStep> steps => steps.Select(Of).ToList(),
        ImmutableArray<CheckHeader> headers => headers.ToDictionary(h => h.Name, h => h.Value, StringComparer.Ordinal),
        IEnumerable items => items.Cast<object>().Select(item => $"{item}").ToList(),
        _ => $"{value}",
    };

    /// <summary>Only the basic keys show their defaults.</summary>
    private static bool IsShown(Key<ServiceCheck> key, ServiceCheck check)
    {
        bool showsDefault = CheckKeys.IsBasic(key) || key == CheckKeys.QueryType;
        return key.IsSetIn(check) || (showsDefault && key.Applies(check));
    }

    private static CheckStepFields Of(CheckStep step) => step.Kind switch
    {
        CheckStepKind.Send => new(Send: step.Text),
        CheckStepKind.Expect => new(Expect: step.Text),
        CheckStepKind.SendHex => new(SendHex: step.Text),
        _ => new(ExpectHex: step.Text),
    };
}
