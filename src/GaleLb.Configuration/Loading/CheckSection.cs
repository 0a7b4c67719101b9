using GaleLb.Configuration.Schema;
using GaleLb.State.Keys;
using GaleLb.State.Services;

namespace GaleLb.Configuration.Loading;

/// <summary>Converts the <c>check</c> of a service.</summary>
internal static class CheckSection
{
    /// <returns>Null if the service has none, or if all keys have their defaults, which means the same.</returns>
    public static ServiceCheck? Read(SectionValues service)
    {
        if (service.ReadNested(LoadBalancerSchema.Check, LoadBalancerSchema.Sections) is not { } section)
        {
            return null;
        }

        ServiceCheck check = section.Get(CheckKeys.All);
        if (!LoadBalancerSchema.Check.Keys.Any(section.IsWrong) && check.Check() is { } wrong)
        {
            section.Error(wrong.Field, wrong.Message);
        }

        return check == ServiceCheck.Default ? null : check;
    }
}
