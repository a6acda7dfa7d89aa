// PLACEHOLDER: delete this file
