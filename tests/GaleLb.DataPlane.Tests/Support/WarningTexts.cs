namespace GaleLb.DataPlane.Tests.Support;

internal static class WarningTexts
{
    public static string[] Texts(this IEnumerable<DataPlaneWarning> warnings) => [.. warnings.Select(warning => warning.Text)];
}
