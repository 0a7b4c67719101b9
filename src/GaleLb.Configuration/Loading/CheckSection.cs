using GaleLb.Configuration.Schema;
using GaleLb.Platform.Credentials;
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
            section.Error(wrong.Field, WithoutSecrets(wrong.Message, check));
        }

        return check == ServiceCheck.Default ? null : check;
    }

    /// <summary>The rules quote these texts, in which a whole URL or header is a likely mistake.</summary>
    private static string WithoutSecrets(string message, ServiceCheck check)
    {
        string[] quoted = [check.Path, check.Host, check.Method, check.Query, .. check.Headers.Select(header => header.Name)];
        return quoted.Where(SecretText.HasSecretForm)
            .Aggregate(message, (rest, text) => rest.Replace(text, "…", StringComparison.Ordinal));
    }
}
