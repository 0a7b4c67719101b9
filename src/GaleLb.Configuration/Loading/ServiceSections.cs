using System.Collections.Immutable;
using GaleLb.Configuration.Schema;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts the <c>[[services]]</c> sections to service definitions.</summary>
internal static class ServiceSections
{
    /// <summary>Returns the services with a valid name and port. For the others, errors were already reported.</summary>
    public static ImmutableArray<ServiceSection> Read(IEnumerable<SectionValues> sections) =>
    [
        .. sections
            .Where(s => s.IsGiven(ServiceKeys.Name) && s.IsGiven(ServiceKeys.Port))
            .Select(s => new ServiceSection(Options(s), s, ServiceKeys.Port, ServiceKeys.Addresses, ServiceKeys.Forwarding)),
    ];

    private static ServiceDefinition Options(SectionValues section)
    {
        ServiceCheck? check = CheckSection.Read(section);
        SectionValues? limits = section.ReadNested(LoadBalancerSchema.Limits, LoadBalancerSchema.Sections, "connections = 1000");
        ServiceDefinition service =
            section.Get(ServiceKeys.All) with { HealthCheck = check, ClientLimits = limits?.Get(ClientLimitKeys.All) };
        bool isRead = !LoadBalancerSchema.Services.Keys.Any(section.IsWrong)
            && (limits is null || !LoadBalancerSchema.Limits.Keys.Any(limits.IsWrong));
        if (isRead && service.CheckPolicy() is { } wrong)
        {
            bool isOfLimits = wrong.Field.Split('.') is [_, _];
            (isOfLimits ? limits! : section).Error(wrong.Field.Split('.')[^1], wrong.Message);
        }

        return service;
    }
}
