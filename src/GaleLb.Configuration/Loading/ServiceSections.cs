using System.Collections.Immutable;
using GaleLb.Configuration.Schema;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts the <c>[[services]]</c> sections to service definitions.</summary>
internal static class ServiceSections
{
    /// <summary>Returns the services with a valid name and port. For the others, errors were already reported.</summary>
    public static ImmutableArray<ServiceSection> Read(IEnumerable<SectionValues> sections) =>
    [
        .. sections
            .Where(s => s.IsGiven(LoadBalancerSchema.Services.Name) && s.IsGiven(LoadBalancerSchema.Services.Port))
            .Select(s => new ServiceSection(
                Options(s), s, LoadBalancerSchema.Services.Port, LoadBalancerSchema.Services.Addresses,
                LoadBalancerSchema.Services.Forwarding)),
    ];

    private static ServiceDefinition Options(SectionValues section)
    {
        ServicePorts ports = section.Get(LoadBalancerSchema.Services.Port);
        bool isTargetSet = section.IsGiven(LoadBalancerSchema.Services.TargetPort);
        ServiceDefinition service = new(
            section.Get(LoadBalancerSchema.Services.Name), section.Get(LoadBalancerSchema.Services.Addresses), ports.First,
            Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple,
            isTargetSet ? section.Get(LoadBalancerSchema.Services.TargetPort) : ports.First)
        {
            LastPort = ports.Last,
            TargetPortSet = isTargetSet && section.Get(LoadBalancerSchema.Services.TargetPortSet),
            HealthCheck = CheckSection.Read(section),
        };
        SectionValues? limits = section.ReadNested(LoadBalancerSchema.Limits.Section, LoadBalancerSchema.Sections, "connections = 1000");
        service = LoadBalancerSchema.Services.Section.Fill(service, section) with
        {
            ClientLimits = limits is null ? null : LoadBalancerSchema.Limits.Section.Fill(new(0, 0), limits),
        };
        bool isRead = !LoadBalancerSchema.Services.Section.Keys.Any(section.IsWrong)
            && (limits is null || !LoadBalancerSchema.Limits.Section.Keys.Any(limits.IsWrong));
        if (isRead && service.CheckPolicy() is { } wrong)
        {
            bool isOfLimits = wrong.Field.Split('.') is [_, _];
            (isOfLimits ? limits! : section).Error(wrong.Field.Split('.')[^1], wrong.Message);
        }

        return service;
    }
}
