# Facts in the surface.txt of the last release that are gone on purpose. "facts" is a regular expression. "section" is the bold title of the row in
# docs/upgrading.md that tells users what to do.
582d1ac:
- facts: '^go api/v1alpha1\.FinishJobs\.Enabled: bool$'
  reason: Unset, the field follows moveInWindow, so false has to be stored.
  section: FinishJobs.Enabled in Go
