using System.Collections.Immutable;
using System.Net;
using GaleLb.Api;
using GaleLb.Kube.Model;

namespace GaleLb.Kube.Planning;

/// <summary>What the claims of the group have got, and what that means for each Service.</summary>
internal sealed class AddressClaims(IEnumerable<ClaimDocument> answers)
{
    private readonly Dictionary<(string Key, string Family), ClaimDocument> _answers = answers.ToDictionary(a => (a.Key, a.Family));

    public bool HasRefusals => _answers.Values.Any(answer => answer.Refusal is not null);

    /// <summary>Whether a claim has got its address under its new key.</summary>
    public bool Confirms(AddressSlot slot) =>
        slot.NewKey is { } key && _answers.GetValueOrDefault((key, slot.Family)) is { Refusal: null, Address: not null };

    /// <summary>Returns the addresses at which to serve a Service, and its desired state with any fault of these addresses.</summary>
    public (DesiredService Desired, ImmutableArray<IPAddress> Addresses) Of(DesiredService desired)
    {
        Outcome[] outcomes = [.. desired.Placements.Select(Resolve)];
        ImmutableArray<IPAddress> addresses = [.. outcomes.Select(outcome => outcome.Address).OfType<IPAddress>()];
        Verdict? fault = outcomes.FirstOrDefault(one => one.Fault is not null && (addresses.IsEmpty || !one.IsOptional))?.Fault;
        SettledRequests settled = desired.Settled;
        if (desired.CanMove)
            settled = fault is null ? desired.Asked : settled.Awaiting(desired.Asked);
        settled = settled with { Assigned = string.Join(',', desired.Placements.Zip(outcomes, FindAssigned).OfType<IPAddress>()) };
        desired = desired with
        {
            Service = desired.Service with { NextRequests = settled.Message },
            Notice = desired.Notice ?? outcomes.Select(outcome => outcome.Notice).FirstOrDefault(notice => notice is not null)
                ?? desired.Annotations.MetalLb.Notice,
        };
        if (addresses.IsEmpty)
            return ((fault ?? desired.Annotations.AnyFault) is { } why ? desired.Refuse(why) : desired with { Ports = [] }, []);
        return (fault is null ? desired : desired.Note(fault), addresses);
    }

    private static IPAddress? FindAssigned(Placement one, Outcome outcome) =>
        one.Returns ? one.Assigned : outcome.Address ?? one.Home?.Address;

    private static string? DescribeDifference(Placement one, ClaimDocument home)
    {
        bool ignoresMetalLb = !one.Desired.Annotations.HasOwnWish(one.Family) && !one.Wish.IsMetBy(one.Current, home.Pool);
        string? difference = ignoresMetalLb ? $"an annotation of MetalLB asks for {one.Wish}" : one.Notice;
        return difference is null ? null
            : $"The Service keeps {one.Current}, although {difference}. To move it, set {KnownKeys.Prefix}addresses.";
    }

    private ClaimDocument? AnswerTo(AddressSlot? slot) => slot?.Alternatives.Prepend(slot)
        .Select(claim => _answers.GetValueOrDefault((claim.Key, claim.Family))).MinBy(answer => answer is not { Refusal: null });

    private Outcome Resolve(Placement one)
    {
        ClaimDocument? home = AnswerTo(one.Home);
        bool isAtHome = home is not null && one.Current!.Equals(KubeAddress.Parse(home.Address));
        if (one.Returns && AnswerTo(one.Target) is { } former)
        {
            if (one.Assigned!.Equals(KubeAddress.Parse(former.Address)))
                return new(one.Assigned);
            string notice = $"The Service has lost {one.Assigned}, and returns when it can: {former.Refusal?.TrimEnd('.')}. "
                + $"To stay at {one.Current}, set {KnownKeys.Prefix}addresses.";
            if (isAtHome)
                return new(one.Current, Notice: notice);
        }

        string? pool = home is { Refusal: null } && one.Home!.Wish.Pool == one.Wish.Pool ? one.Wish.Pool : home?.Pool;
        if (isAtHome && !one.FollowsKey && one.Wish.IsMetBy(one.Current, pool))
            return new(one.Current, Notice: DescribeDifference(one, home!));

        Verdict? fault = one.Fault;
        if (AnswerTo(one.Target) is { } target)
        {
            IPAddress? address = KubeAddress.Parse(target.Address);
            bool isGranted = target.Refusal is null && one.Target!.Wish == one.Wish;
            // After a refusal, a key can still have an address that belongs to none of its Services.
            bool isStray = target.Refusal is not null && one.Target!.Address?.Equals(address) == false;
            bool fits = isGranted || one.Wish.IsMetBy(address, target.Pool);
            if (address is not null && fits && !isStray)
                return new(address);
            string key = ShortText.Of(one.Desired.Annotations.AnyShareKey ?? "", 100);
            string why = target.Refusal ?? $"the Services with the key {key} have {address} of the pool {target.Pool}";
            fault = one.Unavailable($"{why.TrimEnd('.')}. {one.Remedy}".TrimEnd());
        }

        if (isAtHome && fault is null)
            return new(one.Current, Notice: DescribeDifference(one, home!));
        // A Service keeps the address that it has until it can get the one that it wants.
        if (isAtHome)
            return new(one.Current, fault);
        if (home is not null)
        {
            fault ??= one.Unavailable(
                $"{home.Refusal?.TrimEnd('.')}. Make {one.Current} available in a pool, or ask for another address with "
                + $"{KnownKeys.Prefix}pool or {KnownKeys.Prefix}addresses");
        }

        bool hasNothing = (one.Current ?? one.Wish.Address) is null && AnswerTo(one.Target)?.Address is null;
        return new(null, fault, IsOptional: hasNothing && one.Desired.Service.Spec.IpFamilyPolicy == "PreferDualStack");
    }

    /// <param name="IsOptional">Whether the fault counts only if no family has an address.</param>
    private sealed record Outcome(IPAddress? Address, Verdict? Fault = null, string? Notice = null, bool IsOptional = false);
}
