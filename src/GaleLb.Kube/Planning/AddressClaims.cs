using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Api;
using GaleLb.Configuration.Options;

namespace GaleLb.Kube.Planning;

/// <summary>The addresses that Services ask GaleLB for, and what they have got.</summary>
internal sealed class AddressClaims(IEnumerable<ClaimDocument> answers)
{
    private readonly Dictionary<(string Key, string Family), ClaimDocument> _answers = answers.ToDictionary(a => (a.Key, a.Family));

    public bool HasRefusals => _answers.Values.Any(answer => answer.Refusal is not null);

    /// <summary>
    /// A Service that cannot be served keeps the address that it has, but gets no new one. Of Services that share an address, the first
    /// one chooses it.
    /// </summary>
    public static ClaimsRequest Request(IEnumerable<DesiredService> admitted, KeptState kept, KubeOptions options) => new(
        options.Pools,
        [
            .. kept.Claims,
            .. admitted.Where(desired => !desired.Ports.IsEmpty || !desired.Published.IsEmpty)
                .SelectMany(desired => desired.Families.Select(family => new ClaimRequest(
                    desired.ClaimKey, GroupNames.WordOf(family), desired.Annotations.Pool,
                    desired.Annotations.AddressOf(family)?.ToString(),
                    desired.Published.FirstOrDefault(address => address.AddressFamily == family)?.ToString())))
                .ExceptBy(kept.Claims.Select(claim => (claim.Key, claim.Family)), claim => (claim.Key, claim.Family))
                // An address in a status is adopted before a new Service can get it.
                .OrderBy(claim => claim.Preferred is null).ThenBy(claim => claim.Address is null),
        ]);

    /// <summary>Returns the addresses of a Service, and its desired state with any fault of these addresses.</summary>
    public (DesiredService Desired, ImmutableArray<IPAddress> Addresses) Of(DesiredService desired)
    {
        List<IPAddress> addresses = [];
        List<(Verdict Fault, bool IsOptional)> faults = [];
        foreach (AddressFamily family in desired.Families)
        {
            if (_answers.GetValueOrDefault((desired.ClaimKey, GroupNames.WordOf(family))) is not { } answer)
                continue;
            IPAddress? address = AddressText.Parse(answer.Address), wanted = desired.Annotations.AddressOf(family);
            bool isAsWanted = (wanted is null || wanted.Equals(address)) && (desired.Annotations.Pool ?? answer.Pool) == answer.Pool;
            string? refusal = answer.Refusal;
            if (!isAsWanted && desired.Annotations.ShareKey is { } shareKey)
                refusal ??= $"the Services with the key {shareKey} have {address} of the pool {answer.Pool}";
            bool isGranted = refusal is null || isAsWanted;
            // A Service keeps the address that it has until it can get the one that it wants.
            if (address is not null && (isGranted || desired.Published.Contains(address)))
                addresses.Add(address);
            if (refusal is not null && !(isAsWanted && address is not null))
            {
                string message = $"The Service does not get its {GroupNames.WordOf(family)} address: {refusal.TrimEnd('.')}.";
                faults.Add((
                    new(Reason.AddressUnavailable, message),
                    wanted is null && address is null && desired.Service.Spec.IpFamilyPolicy == "PreferDualStack"));
            }
        }

        if (addresses.Count == 0)
            return (faults.Count > 0 ? desired.Refuse(faults[0].Fault) : desired with { Ports = [] }, []);
        return (faults.Find(fault => !fault.IsOptional).Fault is { } first ? desired.Note(first) : desired, [.. addresses]);
    }
}
